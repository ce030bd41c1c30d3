#include "tests/support/simulation/scatter.hpp"

#include <chrono>
#include <utility>

namespace penstock::simulation {
namespace {

std::size_t bytes_of_inputs(const Scatter::Inputs& inputs) {
  std::size_t bytes = 0;
  for (const std::string& input : inputs) bytes += input.size();
  return bytes;
}

}  // namespace

Scatter::Scatter(Environment& environment, client::InFlightLimits limits, bool makes_runs, Stream stream)
    : environment_(environment),
      limits_(limits),
      makes_runs_(makes_runs),
      pause_percent_(environment.random.chance(30) ? 20 : 0),
      stream_(std::move(stream)),
      core_(limits) {
  if (!makes_runs) core_.make_no_runs();
}

void Scatter::enter(std::string input) {
  Parcel entry{environment_.random.chance(5) ? Kind::kLoneElement : Kind::kElement, entered_++, {std::move(input)}};
  if (entry.kind == Kind::kLoneElement || !core_.join_run(entry.inputs.front().size())) return enter(std::move(entry));
  expect(!open_.inputs.empty(), "an element joined a run that is not open");
  execute(Step::kJoinRun, entry);
}

void Scatter::enter_results(Inputs inputs) {
  const std::uint64_t first = std::exchange(entered_, entered_ + inputs.size());
  enter({Kind::kResults, first, std::move(inputs)});
}

void Scatter::enter_mark(bool is_end) {
  close_run();
  enter({Kind::kMark, entered_, {}, is_end});
}

void Scatter::enter_watermark() {
  watermark_ = entered_;
  begin_passing(core_.enter_watermark());
}

void Scatter::enter(Parcel entry) {
  const bool passes =
      core_.enter({entry.kind, bytes_of_inputs(entry.inputs), entry.inputs.size()}, environment_.queue.now(), steps_);
  execute(std::move(entry));
  begin_passing(passes);
}

// ---- steps --------------------------------------------------------------------------------------

void Scatter::execute(Parcel entry) {
  for (const Step step : std::exchange(steps_, {})) execute(step, entry);
  expect(open_.inputs.empty() || reminders_ > 0, "the open run has no time limit");
}

void Scatter::execute(Step step, Parcel& entry) {
  switch (step) {
    case Step::kWait:
      return waiting_.push_back(std::exchange(entry, {}));
    case Step::kTakeWaiting:
      entry = std::move(waiting_.front());
      waiting_.pop_front();
      return stream_->unblock();
    case Step::kOpenRun:
      expect(makes_runs_ && open_.inputs.empty(), "a run was opened that must not be");
      open_.first = entry.first;
      return;
    case Step::kJoinRun:
      expect(entry.kind == Kind::kElement, "a run has an entry that must travel alone");
      expect(entry.first == open_.first + open_.inputs.size(), "a run has a gap");
      take_slots(entry);
      return open_.inputs.push_back(entry.inputs.front());
    case Step::kCloseRun:
      environment_.formed_runs += open_.inputs.size() > 1 ? 1 : 0;
      return ready_.push_back(std::exchange(open_, {}));
    case Step::kMakeReady:
      expect(makes_runs_ || entry.kind == Kind::kResults, "an element passes without its emit()");
      take_slots(entry);
      return ready_.push_back(std::exchange(entry, {}));
    case Step::kRemind:
      return remind();
    case Step::kPassEntry:
      if (entry.kind != Kind::kMark) take_slots(entry);
      return pass_on(std::exchange(entry, {}));
    case Step::kPassReady:
      entry = std::move(ready_.front());
      ready_.pop_front();
      return pass_on(std::exchange(entry, {}));
    case Step::kPassWatermark:
      return expect(std::exchange(watermark_, std::nullopt) <= passed_, "a watermark has overtaken an element");
  }
}

void Scatter::take_slots(const Parcel& entry) {
  const std::size_t bytes = bytes_of_inputs(entry.inputs);
  const bool has_room =
      slots_ < in_flight().capacity() && bytes_ + (entry.kind == Kind::kResults ? 0 : bytes) <= limits_.bytes;
  expect(slots_ == 0 || has_room, "the in-flight limit was exceeded");
  slots_ += entry.inputs.size();
  bytes_ += bytes;
}

void Scatter::remind() {
  ++reminders_;
  stream_->after(core_.leaves_at() - environment_.queue.now(), [this] {
    --reminders_;
    if (core_.is_run_due(environment_.queue.now(), steps_)) return close_run();
    execute({});
  });
}

// ---- passing ------------------------------------------------------------------------------------

void Scatter::close_run() {
  const bool passes = core_.close_run(steps_);
  execute({});
  begin_passing(passes);
}

void Scatter::begin_passing(bool passes) {
  if (!passes) return;
  expect(!std::exchange(is_passing_, true), "two threads pass at the same time");
  pass();
}

// The pauses stand for a thread that is delayed while others use the gate.
void Scatter::pass() {
  while (!environment_.random.chance(pause_percent_)) {
    is_passing_ = core_.pass(environment_.queue.now(), steps_);
    execute({});
    if (!is_passing_) return go_on();
  }
  stream_->after(environment_.random.between(Duration{0}, std::chrono::milliseconds(3)), [this] { pass(); });
}

void Scatter::pass_on(Parcel parcel) {
  expect(parcel.first == passed_, "the gate has changed the order");
  passed_ += parcel.inputs.size();
  if (parcel.is_end) {
    expect(!watermark_, "the end has overtaken a watermark");
    stream_->end();
  }
  if (parcel.kind == Kind::kMark) return;
  std::vector<detail::Ticket::Element> elements;
  for (const std::string& input : parcel.inputs)
    elements.push_back({.stamp = {}, .bytes = static_cast<std::uint32_t>(input.size())});
  stream_->pass({shared_from_this(), std::move(elements)}, std::move(parcel.inputs));
}

void Scatter::free_slots(std::size_t elements, std::size_t bytes) {
  slots_ -= elements;
  bytes_ -= bytes;
  core_.free_slots(elements, bytes);
  go_on();
}

void Scatter::leave() {
  core_.free_ticket();
  go_on();
}

void Scatter::observe(Duration run, std::size_t result_bytes, std::size_t elements) {
  core_.change_limit([&](client::InFlight& limit) { limit.observe(run, result_bytes, stream_->threads(), elements); });
}

void Scatter::go_on() {
  if (stream_ && core_.wakes()) stream_->after(Duration(1'000), [this] { begin_passing(core_.wake()); });
}

void Scatter::expect(bool is_true, const char* problem) const {
  if (!is_true) stream_->fail(problem);
}

}  // namespace penstock::simulation
