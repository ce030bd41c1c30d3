#include "tests/support/simulation/stream.hpp"

#include <algorithm>
#include <exception>
#include <utility>

namespace penstock::simulation {

Stream::Stream(Environment& environment, ClientProcess& client, StreamSpec spec)
    : environment_(environment),
      client_(client),
      life_(std::make_shared<Life>()),
      spec_(std::move(spec)),
      function_(spec_.function),
      second_(spec_.second),
      scatter_(std::make_shared<Scatter>(environment, spec_.window, spec_.longest_run > 1, calls_of_scatter())),
      next_emit_(environment.queue.now() + spec_.begin) {
  renew_plans();
  queue_ = std::make_shared<detail::OrderedQueue>([this] { after(Duration(1'000), [this] { pump(); }); });
}

Stream::~Stream() {
  life_->alive = false;
  scatter_->forget_stream();
  queue_->abandon();
  // Breaks the reference cycle between cells that never settle and the callbacks that wait for them.
  for (auto& emitted : emitted_) forget_what_it_is_on(*emitted.last);
}

void Stream::forget_what_it_is_on(Link& link) {
  link.task = nullptr;
  for (const auto& each : std::exchange(link.on, {})) forget_what_it_is_on(*each);
}

void Stream::renew_plans() {
  plan_ = client_.make_plan(function_, spec_.modules, spec_.terms);
  if (spec_.shape != Shape::kTask) second_plan_ = client_.make_plan(second_, spec_.modules, spec_.terms);
}

// Nothing happens in the stream while the client's process is frozen.
template <class Callback>
void Stream::after(Duration delay, Callback callback) {
  client_.after_in_process(delay, [life = life_, callback] {
    if (life->alive) callback();
  });
}

// ---- scatter ------------------------------------------------------------------------------------

Scatter::Stream Stream::calls_of_scatter() {
  return {[this](detail::Ticket ticket, Scatter::Inputs inputs) {
            if (spec_.longest_run > 1) return submit_run(std::move(ticket), std::move(inputs));
            submit_one(std::move(ticket), std::move(inputs.front()));
          },
          [this] { queue_->push_mark(detail::kEndMark, {}); },
          [this] { schedule_emit(); },
          [this](Duration delay, std::function<void()> callback) { after(delay, std::move(callback)); },
          [this] { return client_.threads(); },
          [this](const std::string& problem) { fail(problem); }};
}

void Stream::start() {
  // A real stream has long been measured when most of its elements come.
  if (spec_.block_percent < 100) scatter_->observe(function_.mean_run, 1, 1);
  schedule_emit();
  if (spec_.abandon_after > Duration{0}) after(spec_.abandon_after, [this] { abandon(); });
}

void Stream::abandon() {
  if (next_ == spec_.elements) return;
  spec_.elements = next_;
  scatter_->enter_mark(true);
  for (Emitted& element : emitted_) cancel(element);
}

void Stream::schedule_emit() {
  if (std::exchange(emit_scheduled_, true)) return;
  const Duration delay = std::max(next_emit_ - environment_.queue.now(), Duration{0});
  after(delay, [this] {
    emit_scheduled_ = false;
    emit();
  });
}

void Stream::emit() {
  while (next_ < spec_.elements && !scatter_->is_blocked()) {
    if (environment_.queue.now() < next_emit_) return schedule_emit();
    const std::uint64_t before = next_;
    emit_some();
    if (next_ == spec_.elements || environment_.random.chance(5)) scatter_->enter_mark(next_ == spec_.elements);
    next_emit_ = environment_.queue.now() + environment_.random.between(Duration{0}, spec_.period) * (next_ - before);
  }
}

// In runs, an earlier filter has dropped some of the elements.
void Stream::emit_some() {
  Random& random = environment_.random;
  const bool has_runs = spec_.longest_run > 1;
  std::vector<std::string> inputs(std::min(random.between(1, spec_.longest_run), spec_.elements - next_));
  for (std::string& input : inputs) {
    if (!has_runs || !random.chance(10)) input = input_of(next_);
    ++next_;
  }
  if (has_runs && random.chance(spec_.block_percent)) return scatter_->enter_results(std::move(inputs));
  for (std::string& input : inputs) {
    scatter_->enter(std::move(input));
    if (random.chance(20)) scatter_->enter_watermark();
  }
}

std::string Stream::input_of(std::uint64_t index) const {
  std::string input = std::to_string(spec_.number) + '/' + std::to_string(index);
  input.resize(input.size() + hash_of(input, 7) % 50, '.');
  return input;
}

void Stream::submit_run(detail::Ticket ticket, std::vector<std::string> inputs) {
  const detail::CellPtr cell = client_.submit_run(plan_, std::vector<std::string_view>(inputs.begin(), inputs.end()));
  for (std::string& input : inputs) {
    emitted_.push_back({submitted_++, std::make_shared<Link>(Link{{}, std::move(input), function_}), false, cell});
  }
  queue_->push(std::move(ticket), cell);
}

void Stream::submit_one(detail::Ticket ticket, std::string input) {
  if (environment_.random.chance(spec_.renew_percent)) {
    if (environment_.random.chance(50)) ++function_.salt;
    renew_plans();
  }
  if (environment_.random.chance(2)) client_.burst(4 * function_.mean_run);
  auto last = first_link(std::move(input));
  const LinkPtr before = std::exchange(before_, last);
  if (spec_.shape == Shape::kLong) last = follow({last}, 'm', detail::Want::kAnywhere);
  if (spec_.shape != Shape::kTask) {
    std::vector<LinkPtr> on{last};
    if (spec_.shape == Shape::kPairs && before) on.push_back(before);
    last = follow(std::move(on), 'b', detail::Want::kHere);
  }
  emitted_.push_back({submitted_++, last});
  queue_->push(std::move(ticket), last->result);
  if (environment_.random.chance(spec_.cancel_percent)) {
    after(environment_.random.between(Duration{0}, 4 * function_.mean_run), [this] { cancel_one(); });
  }
}

Stream::LinkPtr Stream::first_link(std::string input) {
  WhereToRun where;
  if (environment_.random.chance(spec_.near_percent)) where.worker = environment_.some_worker();
  where.only = !where.worker.empty() && spec_.pinned;
  where.within = spec_.deadline;
  if (where.within > Duration{0} && environment_.random.chance(10)) where.within = Duration{-1};
  const auto want =
      spec_.shape == Shape::kTask || spec_.shape == Shape::kFilter ? detail::Want::kHere : detail::Want::kAnywhere;
  auto link = std::make_shared<Link>(Link{{}, std::move(input), function_, where.only});
  link->task = link->result = client_.submit(plan_, link->input, want, where);
  return link;
}

Stream::LinkPtr Stream::follow(std::vector<LinkPtr> on, char kind, detail::Want want) {
  auto link = std::make_shared<Link>();
  link->input = kind + std::to_string(spec_.number) + '/' + std::to_string(submitted_) + '|';
  link->function = second_;
  link->result = std::make_shared<detail::Cell>();
  link->on = on;
  std::vector<detail::CellPtr> needed;
  for (const auto& each : on) needed.push_back(each->result);
  if (spec_.shape == Shape::kAccumulate) {
    link->key = submitted_ % spec_.keys;
    if (auto previous = std::exchange(keys_[link->key].last, link->result)) needed.push_back(std::move(previous));
  }
  link->missing = needed.size();
  for (const auto& each : needed) {
    each->watch([this, life = life_, link, want] {
      if (life->alive && --link->missing == 0) submit(link, want);
    });
  }
  return link;
}

void Stream::submit(const LinkPtr& link, detail::Want want) {
  const bool accumulates = spec_.shape == Shape::kAccumulate;
  detail::Encoded input(link->input + (accumulates ? keys_[link->key].state : ""));
  for (const auto& each : link->on) {
    const auto& outcome = each->result->outcome();
    if (outcome.error || drops(outcome.value)) return link->result->settle(outcome);
    input.add(outcome);
  }
  link->task = client_.submit(second_plan_, std::move(input), want);
  link->task->watch([this, life = life_, link, accumulates] {
    if (!life->alive) return;
    const detail::Outcome& outcome = link->task->outcome();
    if (accumulates && !outcome.error) keys_[link->key].state = outcome.value;
    link->result->settle(outcome);
  });
}

bool Stream::drops(const std::string& value) const {
  return spec_.shape == Shape::kFilter && hash_of(value, 9) % 2 == 0;
}

void Stream::cancel_one() {
  if (!emitted_.empty()) cancel(environment_.random.pick(emitted_));
}

void Stream::cancel(Emitted& chosen) {
  if (chosen.run) {
    chosen.run_cancelled = true;
    return client_.cancel_run(chosen.run);
  }
  const auto cell = chosen.last->task;
  if (!cell) return;
  // Must come before the call, which may deliver the element at once.
  const bool settled = cell->settled();
  const bool cancelled = client_.cancel(cell);
  if (cancelled) chosen.cancelled = true;
  if (cancelled == settled) fail("a cancel and an outcome disagree");
}

// ---- gather -------------------------------------------------------------------------------------

void Stream::pump() {
  while (auto item = queue_->pop(environment_.random.between(1, 2 * spec_.longest_run))) {
    deliver(*item);
    item.reset();  // frees the slot
    if (!environment_.random.chance(spec_.slow_sink_percent)) continue;
    return after(environment_.random.between(Duration{0}, 4 * function_.mean_run), [this] { pump(); });
  }
}

void Stream::deliver(const detail::OrderedQueue::Item& item) {
  if (ended_) return fail("an element arrived after the end");
  if (!item.cell) {
    ended_ = true;
    forget_plan();
    if (delivered_ != spec_.elements) fail("the end came before the last element");
    return;
  }
  if (spec_.longest_run > 1) {
    if (!item.is_run()) return deliver_of_run(item.cell->outcome());
    for (const std::string_view value : item.values())
      deliver_of_run({std::string(value), nullptr, item.cell->outcome().run});
    return;
  }
  if (emitted_.empty() || emitted_.front().last->result != item.cell) return fail("not in order");
  if (!item.cell->settled()) return fail("delivered without an outcome");
  const Emitted emitted = std::move(emitted_.front());
  emitted_.pop_front();
  ++delivered_;
  environment_.report.note("deliver (stream, index)", spec_.number, emitted.index);
  scatter_->observe(item.cell->outcome().run, item.cell->outcome().size(), 1);
  check(emitted, item.cell->outcome());
}

void Stream::deliver_of_run(const detail::Outcome& outcome) {
  if (emitted_.empty()) return fail("an element arrived twice");
  const Emitted emitted = std::move(emitted_.front());
  emitted_.pop_front();
  ++delivered_;
  environment_.report.note("deliver (stream, index)", spec_.number, emitted.index);
  scatter_->observe(outcome.run, outcome.size(), 1);
  if (emitted.run_cancelled && outcome.error) return;
  if (!emitted.last->input.empty()) return check(emitted, outcome);
  if (outcome.error || !outcome.value.empty()) fail("a dropped element has a value or an error");
}

std::string Stream::run(const Link& link, Expected& expected) {
  std::string input = link.input;
  if (spec_.shape == Shape::kAccumulate && !link.on.empty()) input += keys_[link.key].delivered;
  for (const auto& each : link.on) {
    const std::string value = run(*each, expected);
    if (drops(value)) return value;
    input += value;
  }
  expected.inputs.push_back(own_part(input));
  Function asker = link.function;
  for (std::string asking = input; asker.asks(asking); asker = asker.asked()) {
    asking = Function::asked_input(asking);
    expected.asked.push_back(asking);
  }
  expected.pinned = expected.pinned || link.pinned;
  if (!expected.raises.empty() || expected.kills) return "";
  expected.kills = link.function.kills(input);
  expected.hangs = link.function.hangs(input);
  if (link.function.raises(input) || expected.hangs) expected.raises = input;
  return link.function.value(input);
}

void Stream::check(const Emitted& emitted, const detail::Outcome& outcome) {
  Expected expected;
  expected.value = run(*emitted.last, expected);
  if (outcome.error) {
    try {
      std::rethrow_exception(outcome.error);
    } catch (const TaskFailed& failed) {
      return check(emitted, expected, failed.failure);
    }
  }
  if (emitted.cancelled) return fail("a cancelled element has a value");
  if (!expected.raises.empty() || expected.kills) return fail("an element that fails has a value");
  if (outcome.value != expected.value) fail("wrong value");
  if (spec_.shape == Shape::kAccumulate) keys_[emitted.last->key].delivered = expected.value;
}

void Stream::check(const Emitted& emitted, const Expected& expected, const scheduler::Failure& failure) {
  using Kind = scheduler::FailureKind;
  if ((failure.kind == Kind::kCancelled) != emitted.cancelled)
    return fail("failed as cancelled, but was not cancelled");
  if (emitted.cancelled) return;
  if (failure.text.starts_with("it missed its deadline")) return;  // the judge of the client has checked the time
  const auto are_to_blame = [&](const std::vector<std::string>& inputs) {
    return std::ranges::any_of(inputs, [&](const std::string& input) {
      const unsigned deaths = environment_.deaths[input];
      return deaths > 0 && deaths + environment_.shared_deaths[input] >= environment_.terms.max_lost_workers;
    });
  };
  const auto is_excused = [&](const std::string& input) {
    return !environment_.is_calm && std::ranges::any_of(environment_.excused_inputs, [&](const std::string& task) {
      return task.find(input) != std::string::npos;
    });
  };
  if (failure.kind == Kind::kRaised && failure.text.starts_with("lost what ")) {
    if (!are_to_blame(expected.asked) && environment_.garbled_percent == 0 &&
        std::ranges::none_of(expected.asked, is_excused)) {
      fail("nothing that it asked for was lost");
    }
    return;
  }
  if (failure.text.starts_with("broken for ")) {
    const bool had_no_choice =
        spec_.terms.retries == 0 || expected.pinned || std::ranges::any_of(expected.inputs, is_excused);
    if (!had_no_choice && expected.raises.empty() && environment_.garbled_percent == 0)
      fail("a broken worker has failed it");
    return;
  }
  if (failure.text == "garbled" && environment_.garbled_percent > 0) return;
  if (failure.kind == (expected.hangs ? Kind::kTimedOut : Kind::kRaised) && !expected.raises.empty()) {
    if (failure.text != "cannot take " + expected.raises) return fail("the error of another element");
    const std::size_t times = environment_.raised[failure.text] +
                              environment_.raised["lost what " + expected.raises + " asked for"] +
                              environment_.raised["broken for " + expected.raises];
    if (times != spec_.terms.retries + 1) {
      fail("ran " + std::to_string(times) + " times with " + std::to_string(spec_.terms.retries) + " retries");
    }
    return;
  }
  const bool has_no_other_worker = failure.kind == Kind::kWorkerLost || failure.kind == Kind::kNoWorker ||
                                   failure.kind == Kind::kCodeNotAvailable || failure.kind == Kind::kRefused;
  if (expected.pinned && has_no_other_worker) return;
  if (failure.kind == Kind::kWorkerLost) {
    if (!are_to_blame(expected.inputs))
      fail("blamed for the loss of workers, but too few died while it ran: " + failure.text);
    return;
  }
  fail("failed with kind " + std::to_string(static_cast<int>(failure.kind)) + ": " + failure.text);
}

void Stream::fail(const std::string& problem) { environment_.report.fail(progress() + ": " + problem); }

std::string Stream::progress() const {
  return "stream " + std::to_string(spec_.number) + " of client " + std::to_string(client_.number()) + " (" +
         std::to_string(next_) + " of " + std::to_string(spec_.elements) + " emitted, " + std::to_string(delivered_) +
         " delivered, " + std::to_string(scatter_->in_flight().elements()) + " in the window of " +
         std::to_string(scatter_->in_flight().capacity()) + ")";
}

}  // namespace penstock::simulation
