// Decides for one scatter() which elements may enter, which must wait at the in-flight limit, and which travel together
// as one task. Elements and marks keep their order. gate.hpp has a diagram of the places in which they wait.
#include "client/core/gate.hpp"

#include <algorithm>
#include <utility>

#include "proto/limits.hpp"

namespace penstock::client {

// ---- entering -----------------------------------------------------------------------------------

bool Gate::enter(const Entry& entry, TimePoint now, Steps& out) {
  if (entry.kind == Entry::Kind::kMark) return enter_mark(entry, out);
  const bool is_busy = passes_ != Passes::kNothing;
  // The entry waits, or joins the open run, or queues behind the ready ones, or passes at once. A gate that makes no
  // runs lets it wait while another caller is passing. There each element must pass with the delivery of its own
  // emit(), which a ready element no longer has.
  if (!waiting_.empty() || (is_busy && !makes_runs_) || !has_room(entry) || !is_in_pace()) {
    if (waiting_.empty() && !has_room(entry)) was_full_ = true;
    wait(entry, out);
  } else if (!let_in(entry, now, out)) {
    // The entry has joined the open run. There is something to pass only if a run or an element is ready.
    if (ready_ == 0) return false;
  } else if (is_busy || ready_ > 0) {
    make_ready(Step::kMakeReady, out);
  } else {
    out.push_back(Step::kPassEntry);
  }
  return begin_passing(Passes::kAll);
}

// Another thread may have opened a run since close_run(). The mark ends it, because the elements of a run must have
// consecutive sequence numbers.
bool Gate::enter_mark(const Entry& entry, Steps& out) {
  const bool ends_run = open_.elements > 0;
  if (ends_run || passes_ != Passes::kNothing || !waiting_.empty()) {
    wait(entry, out);
  } else {
    out.push_back(Step::kPassEntry);
  }
  return ends_run && begin_passing(Passes::kAll);
}

bool Gate::enter_watermark() {
  has_watermark_ = true;
  return open_.elements == 0 && waiting_.empty() && begin_passing(Passes::kReady);
}

void Gate::admit(std::size_t elements) {
  take(0, elements);
  ++tickets_;
}

// Makes the entry wait. It also closes the open run, whose elements come before the entry.
void Gate::wait(const Entry& entry, Steps& out) {
  end_run(out);
  waiting_.push_back(entry);
  out.push_back(Step::kWait);
}

bool Gate::has_room(const Entry& entry) const {
  return in_flight_.has_room(entry.kind == Entry::Kind::kResults ? 0 : entry.bytes);
}

// Takes the entry's slots. Returns true if it travels alone, and false if it has joined the open run.
bool Gate::let_in(const Entry& entry, TimePoint now, Steps& out) {
  take(entry.bytes, entry.slots);
  if (!fits_run(entry) || (open_.elements == 0 && needs_work())) {
    end_run(out);
    ++tickets_;
    return true;
  }
  if (open_.elements == 0) open_run(now, out);
  out.push_back(Step::kJoinRun);
  ++open_.elements;
  open_.bytes += entry.bytes;
  if (open_.elements >= run_length_ || open_.bytes >= run_bytes_) end_run(out);
  return false;
}

// ---- runs ---------------------------------------------------------------------------------------

bool Gate::fits_run(const Entry& entry) const {
  return makes_runs_ && run_length_ > 1 && entry.kind == Entry::Kind::kElement && entry.bytes <= kLargestInRun;
}

// A run is expected to be at most twice as long as the last one, within the limits on its length and bytes.
std::size_t Gate::expected_length(std::size_t first_bytes) const {
  return std::min({2 * last_length_, run_length_, run_bytes_ / (first_bytes + 1) + 1});
}

void Gate::open_run(TimePoint now, Steps& out) {
  leaves_at_ = now + proto_limits::kLongestHold;
  out.push_back(Step::kOpenRun);
  if (!std::exchange(is_reminded_, true)) out.push_back(Step::kRemind);
}

void Gate::end_run(Steps& out) {
  if (open_.elements == 0) return;
  last_length_ = std::exchange(open_, {}).elements;
  ++tickets_;
  make_ready(Step::kCloseRun, out);
}

void Gate::make_ready(Step step, Steps& out) {
  ++ready_;
  ++readied_;
  out.push_back(step);
}

bool Gate::close_run(Steps& out) {
  end_run(out);
  return ready_ > 0 && begin_passing(Passes::kReady);
}

// The owner has only one timer, which may have been set for an earlier run. Then the open run needs another one.
bool Gate::is_run_due(TimePoint now, Steps& out) {
  is_reminded_ = open_.elements > 0 && leaves_at_ > now;
  if (is_reminded_) out.push_back(Step::kRemind);
  return open_.elements > 0 && !is_reminded_;
}

// ---- passing ------------------------------------------------------------------------------------

// Makes the caller the one that passes. Returns false if another caller is passing already.
bool Gate::begin_passing(Passes what) {
  if (passes_ != Passes::kNothing) return false;
  passes_ = what;
  return true;
}

// No wake is needed while a caller is passing, because its next pass() sees the free slots.
bool Gate::wakes() {
  if (passes_ != Passes::kNothing || !((open_.elements > 0 && needs_work()) || may_take_waiting())) return false;
  return !std::exchange(is_waking_, true);
}

bool Gate::wake() {
  is_waking_ = false;
  return begin_passing(Passes::kAll);
}

// After the limit was reached, a quarter of the slots must be free. So an emitting thread wakes once for many elements
// and not once for each.
bool Gate::may_take_waiting() const {
  if (waiting_.empty() || (was_full_ && in_flight_.elements() > in_flight_.capacity() * 3 / 4)) return false;
  return waiting_.front().kind == Entry::Kind::kMark || (has_room(waiting_.front()) && is_in_pace());
}

// Chooses the next thing to pass: a ready element or run, else the watermark, else a waiting entry. Returns false if
// there is none, which ends the caller's passing.
bool Gate::pass(TimePoint now, Steps& out) {
  // The caller has carried out the steps of its last call, so all that has left the ready place has passed.
  passed_ = readied_ - ready_;
  const bool is_mark_next = !waiting_.empty() && waiting_.front().kind == Entry::Kind::kMark;
  const bool may_take = may_take_waiting();
  // The open run leaves early if a thread may be idle, or if the first waiting entry cannot join it now.
  if (needs_work() || is_mark_next || (!waiting_.empty() && !may_take)) end_run(out);
  if (ready_ > 0) {
    --ready_;
    out.push_back(Step::kPassReady);
  } else if (has_watermark_ && open_.elements == 0 && waiting_.size() == (is_mark_next ? 1U : 0U)) {
    has_watermark_ = false;
    out.push_back(Step::kPassWatermark);
  } else if (passes_ == Passes::kAll && may_take) {
    take_waiting(now, out);
  } else {
    passes_ = Passes::kNothing;
  }
  return passes_ != Passes::kNothing;
}

// Lets the first waiting entry in. It joins the open run, or queues behind the ready ones, or passes at once.
void Gate::take_waiting(TimePoint now, Steps& out) {
  was_full_ = false;
  const Entry entry = waiting_.front();
  waiting_.pop_front();
  out.push_back(Step::kTakeWaiting);
  if (entry.kind != Entry::Kind::kMark && !let_in(entry, now, out)) return;
  if (ready_ > 0) return make_ready(Step::kMakeReady, out);
  out.push_back(Step::kPassEntry);
}

}  // namespace penstock::client
