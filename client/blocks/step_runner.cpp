// Applies the nodes after scatter() to the records of a block, on a worker. Each record has two phases. First it passes
// all user functions, whose results can be undone if one throws. Then its elements are added to the partial results of
// windows and totals, which cannot be undone.
#include "client/blocks/step_runner.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <span>
#include <utility>

#include "penstock/detail/tasks/shared_values.hpp"
#include "penstock/detail/tasks/task_context.hpp"
#include "runtime/tasks/described.hpp"

namespace penstock::detail {
namespace {

// A part has at most so many partial results in its watermark intervals, because each may become a result at once.
constexpr std::size_t kMostPartialsOfIntervals = 4096;
// A part also ends when one aggregator has so many partial results.
constexpr std::size_t kMostPartialsOfFold = 131'072;
// Only one of so many calls of a function is timed, and stands for all of them.
constexpr std::size_t kOneTimedOf = 64;

}  // namespace

void RecordValues::grow() { all_.emplace_back().reset(new Value()); }

StepRunner::StepRunner(const BlockPlan& plan, const std::vector<BoundPlan::Step>& stages, Encode encode_record)
    : encode_record_(encode_record), steps_(plan.steps.size()) {
  std::size_t next_stage = 0;
  for (std::size_t i = 0; i < steps_.size(); ++i) {
    const SentStep& sent = plan.steps[i];
    if (sent.end <= i || sent.end > steps_.size()) throw Error("the steps of a block are invalid");
    steps_[i].operation = sent.operation;
    steps_[i].moves_argument = sent.moves_argument;
    steps_[i].end = steps_.data() + sent.end;
    if (sent.has_stage) steps_[i].stage = &stages.at(next_stage++);
  }
  link(steps_.at(0), nullptr, nullptr, plan);
}

void StepRunner::link(Step& step, const Step* maker, IntervalMaker* intervals, const BlockPlan& plan) {
  const SentStep& sent = plan.steps[static_cast<std::size_t>(&step - steps_.data())];
  step.maker = maker;
  if (step.operation == StepOperation::kExpand) {
    step.function = made_from<BlockFunction>(sent.description);
  } else if (step.operation == StepOperation::kAssignTime) {
    step.intervals = std::make_unique<IntervalMaker>(sent.description);
    intervals = step.intervals.get();
  } else if (step.operation == StepOperation::kAggregate) {
    step.aggregator = made_from<BlockAggregator>(sent.description);
    if (intervals != nullptr) step.window = intervals->add_window(IntervalRules::from(sent.rules));
  } else if (step.operation == StepOperation::kEncodeRows) {
    step.sink = made_from<SinkEncoder>(sent.description);
  }
  // A step that makes new values is the *maker* for the later steps, because only it can encode their type.
  if (step.function || step.stage != nullptr) maker = &step;
  for (Step* next = &step + 1; next < step.end; next = next->end) {
    step.branches = next != &step + 1;
    link(*next, maker, intervals, plan);
  }
  // A step that only passes elements to a single branch is skipped: its entry is that of the next step.
  const bool passes = step.operation == StepOperation::kPass;
  step.entry = passes && !step.branches && &step + 1 < step.end ? (&step + 1)->entry : &step;
}

void StepRunner::begin_run() {
  for (const Step& step : steps_) {
    if (step.intervals) step.intervals->begin_run();
  }
}

// ---- functions ----------------------------------------------------------------------------------

bool StepRunner::add(Value& record, std::uint64_t line) {
  line_ = static_cast<SentLine>(line);
  ++records_;
  has_folded_ = false;
  bool is_done = true;
  try {
    visit(steps_.front().entry, &record, false);
    fold_pending();
  } catch (const BlockAggregator::PartLost&) {
    throw;
  } catch (const MissingSharedValue&) {
    throw;
  } catch (...) {
    note_caught();
    take_back();
    is_done = false;
  }
  pending_.clear();
  timed_.clear();
  made_.clear();
  return is_done;
}

// The loop follows a chain of steps without recursion, and visit_after() handles a fork. An aggregate gets its element
// only later, so the element waits in pending_.
void StepRunner::visit(Step* step, Value* value, bool is_shared) {
  for (; step->operation != StepOperation::kAggregate; step = (step + 1)->entry) {
    // At the record's first visit to this step, save the figures that take_back() restores.
    if (std::exchange(step->record, records_) != records_) {
      step->elements_before = step->elements;
      step->filtered_before = step->filtered;
      step->bytes_before = step->bytes.size();
    }
    ++step->elements;
    switch (step->operation) {
      case StepOperation::kCall:
        value = call(*step, value, is_shared);
        if (value->has_value()) break;
        ++step->filtered;
        return;
      case StepOperation::kExpand:
        return expand(*step, *value, is_shared);
      case StepOperation::kAssignTime:
        return take_time(*step, *value, is_shared);
      case StepOperation::kEncodeRows:
      case StepOperation::kEncodeValues:
        return append(*step, *value);
      default:
        break;
    }
    if (step->branches || step + 1 == step->end) return visit_after(*step, *value, is_shared);
  }
  pending_.push_back({step, value});
}

void StepRunner::visit_after(Step& step, Value& value, bool is_shared) {
  for (Step* next = &step + 1; next < step.end; next = next->end) {
    if (next->entry->operation == StepOperation::kAggregate) {
      pending_.push_back({next->entry, &value});
    } else {
      visit(next->entry, &value, is_shared || step.branches);
    }
  }
}

// Returns the result of the function. A type need not be copyable, so a shared argument is copied through its encoding.
Value* StepRunner::call(Step& step, Value* value, bool& is_shared) {
  using Clock = std::chrono::steady_clock;
  const void* const input = value->address();
  if (is_shared && step.moves_argument) {
    copied_.clear();
    encode_input(step, *value, copied_);
    Decoder in(copied_);
    value = &made_.add();
    step.stage->entry->decode(in, *value);
    if (const std::string error = in.error(); !error.empty()) throw Error(error);
  } else if (is_shared) {
    value = &made_.add();
    value->refer_to(input);
  }
  const bool is_timed = step.elements % kOneTimedOf == 0;
  const Clock::time_point begin = is_timed ? Clock::now() : Clock::time_point();
  step.stage->entry->call(step.stage->bound.get(), *value);
  if (is_timed) step.time += (Clock::now() - begin) * kOneTimedOf;
  // The result is still shared only if the function has passed its input on, as a filter does.
  is_shared = is_shared && value->address() == input;
  return value;
}

void StepRunner::expand(Step& step, Value& value, bool is_shared) {
  const std::size_t first = made_.size();
  const bool are_shared = step.function->apply(value, is_shared, made_);
  if (made_.size() == first) ++step.filtered;
  for (std::size_t i = first, end = made_.size(); i < end; ++i) visit_after(step, made_[i], are_shared);
}

// Queues the element's event time, and then visits the branches. The entries that these add to pending_ are the folds
// that get this time.
void StepRunner::take_time(Step& step, Value& value, bool is_shared) {
  const std::size_t own = pending_.size();
  const std::size_t before = timed_.size();
  const EventNanos time = step.intervals->take_time(value, line_, timed_);
  pending_.push_back({&step, nullptr, time, 0, timed_.size() - before});
  visit_after(step, value, is_shared);
  pending_[own].folds = pending_.size() - own - 1;
}

// Adds a value to the section of a step that ends its branch: either as a row for a sink, or encoded for the client.
void StepRunner::append(Step& step, const Value& value) {
  std::string& out = step.bytes;
  const std::size_t before = out.size();
  if (step.operation == StepOperation::kEncodeRows) {
    step.sink.add(value.address(), out);
  } else {
    // The line and the size precede the value, but the size is known only after the encoding. So reserve room for both.
    constexpr std::array<char, sizeof(SentLine) + sizeof(std::uint64_t)> kHead{};
    out.append(kHead.data(), kHead.size());
    encode_input(step, value, out);
    const std::uint64_t size = out.size() - before - kHead.size();
    std::memcpy(&out[before], &line_, sizeof line_);
    std::memcpy(&out[before + sizeof line_], &size, sizeof size);
    ++values_;
  }
  bytes_ += out.size() - before;
}

void StepRunner::encode_input(const Step& step, const Value& value, std::string& out) const {
  if (step.maker == nullptr) return encode_record_(value, out);
  if (step.maker->function) {
    step.maker->function->encode(value, out);
  } else {
    step.maker->stage->entry->encode(value, out);
  }
}

void StepRunner::take_back() {
  if (has_folded_) throw BlockAggregator::PartLost();
  for (Step& step : steps_) {
    if (step.record != records_) continue;
    step.elements = step.elements_before;
    step.filtered = step.filtered_before;
    if (!step.intervals) step.bytes.resize(step.bytes_before);
  }
}

// ---- folds --------------------------------------------------------------------------------------

// An entry of pending_ is either an element without an event time, or an event time followed by the elements that have
// it. For the second kind, the function also ends watermark intervals where necessary.
void StepRunner::fold_pending() {
  std::string_view timed = timed_;
  for (std::span<const Pending> left = pending_; !left.empty(); left = left.subspan(1 + left.front().folds)) {
    const Pending& first = left.front();
    if (!first.step->intervals) {
      fold(first, kUntimed, {0, kUntimed, kEndOfTime});
      continue;
    }
    IntervalMaker& intervals = *first.step->intervals;
    const std::span<const Pending> folds = left.subspan(1, first.folds);
    // Find the lowest watermark at which the element is late for one of its windows, or revises one. If the watermark
    // is there already, the element gets an interval of its own, so an interval ends both before and after it.
    EventNanos behind_from = kEndOfTime;
    for (const Pending& each : folds)
      behind_from = std::min(behind_from, intervals.locate(each.step->window, first.time));
    const bool is_alone = !folds.empty() && intervals.needs_own_interval(behind_from);
    if (intervals.take_new_slice() || is_alone) end_interval(*first.step, /*before_record=*/true);
    for (const Pending& each : folds) fold(each, first.time, intervals.place(each.step->window));
    has_folded_ = true;
    bytes_ += first.bytes;
    if (intervals.add(first.time, behind_from, line_, timed.substr(0, first.bytes)) || is_alone)
      end_interval(*first.step);
    timed.remove_prefix(first.bytes);
  }
}

void StepRunner::fold(const Pending& element, EventNanos time, const BlockAggregator::Place& place) {
  Step& step = *element.step;
  step.aggregator->add(*element.value, time, place);
  has_folded_ = true;
  // The size is checked only now and then, so a part may exceed the limit a little.
  if (++step.elements % 1024 == 0 && step.aggregator->size() >= kMostPartialsOfFold) are_folds_full_ = true;
}

// ---- sections -----------------------------------------------------------------------------------

void StepRunner::end_interval(Step& clock, bool before_record) try {
  if (!clock.intervals->end_interval(clock.bytes)) return;
  write_sections(&clock + 1, clock.end, clock.bytes, before_record);
  if (partials_ >= kMostPartialsOfIntervals) are_folds_full_ = true;
} catch (...) {
  throw BlockAggregator::PartLost();
}

void StepRunner::end_part(std::string& out) try {
  write_sections(steps_.data(), steps_.front().end, out);
  values_ = partials_ = 0;
  are_folds_full_ = false;
} catch (...) {
  throw BlockAggregator::PartLost();
}

// Appends the sections of the steps from `first` to before `end`, and begins new ones. It skips the steps after an
// event_time(), whose sections are inside its intervals. With `before_record`, the counts of the present record stay
// for the next sections: a step *is ahead* if it has counted that record already.
void StepRunner::write_sections(Step* first, const Step* end, std::string& out, bool before_record) {
  const auto is_ahead = [&](const Step& step) { return before_record && step.record == records_; };
  for (Step* step = first; step < end; step = step->intervals ? step->end : step + 1) {
    if (step->stage != nullptr) {
      const std::uint64_t filtered = is_ahead(*step) ? step->filtered_before : step->filtered;
      encode(filtered, out);
      step->filtered -= filtered;
      step->filtered_before = 0;
      continue;
    }
    if (step->intervals) end_interval(*step);
    // Elements skip a step that would only pass them on, so its `entry` has the count.
    const std::uint64_t elements = is_ahead(*step->entry) ? step->entry->elements_before : step->entry->elements;
    // A watermark interval may have counted a record that was then taken back.
    SectionHead head{.elements = std::max(elements, step->written) - step->written};
    step->written += head.elements;
    // Reserve room for the head, write the content, and then fill the head in.
    const std::size_t begin = out.append(sizeof head, '\0').size();
    if (step->aggregator) {
      head.partials = step->aggregator->size();
      partials_ += std::max<std::size_t>(head.partials, 1);
      most_partials_ = std::max<std::size_t>(most_partials_, head.partials);
      step->aggregator->move_to(out);
      bytes_ += out.size() - begin;
    } else if (step->operation == StepOperation::kEncodeRows && head.elements > 0) {
      step->sink.pack(step->bytes, head.elements, out);
    } else {
      out += step->bytes;
    }
    step->bytes.clear();
    bytes_ += sizeof head;
    head.bytes = out.size() - begin;
    std::memcpy(&out[begin - sizeof head], &head, sizeof head);
  }
}

std::vector<StepRunner::Work> StepRunner::work() const {
  std::vector<Work> all;
  for (const Step& step : steps_) {
    if (step.stage != nullptr) all.push_back({step.elements, step.time});
  }
  return all;
}

}  // namespace penstock::detail
