// Decides when a sink that commits after snapshots asks for a snapshot, calls its destination again, or gives up.
#include "runtime/outbox/commit_phase.hpp"

#include <utility>

namespace penstock::detail {
namespace {

// After a snapshot has failed, the sink waits this long before it asks for the next one.
constexpr std::chrono::milliseconds kAfterDropped{250};
// A program that is ending gives up after this many failed snapshots in a row.
constexpr unsigned kMostDropped = 8;
// The time between two snapshots while output is awaited and the sink is still preparing more.
constexpr std::chrono::seconds kBetweenLastSnapshots{1};

}  // namespace

CommitPhase::Verdict CommitPhase::decide(const Uncommitted& output, const Moment& at) {
  if (state_ == State::kHalted) return Verdict::kGoOn;
  if (state_ == State::kFailing) return Verdict::kFailed;
  if (state_ == State::kFailingAtSignal) return Verdict::kSignalInOutage;
  // The time limits apply only after a signal. Until then, each decision resets them.
  if (!at.is_interrupted) {
    exit_deadline_.reset();
    if (is_busy()) patient_since_ = at.now;
  }
  if (output.is_blocked && is_forbidden(at)) return Verdict::kForbidden;
  // Only a program that keeps running can wait until snapshots work again.
  if (output.is_blocked && dropped_in_a_row_ >= kMostDropped && (has_seen_last_ || at.is_interrupted))
    return Verdict::kSnapshotsFail;
  if (output.may_be_left && exit_deadline_ && at.now >= *exit_deadline_) return Verdict::kOutOfTime;
  if (!wants_snapshot(output, at)) return Verdict::kGoOn;
  awaits_barrier_ = true;
  return Verdict::kTakeSnapshot;
}

bool CommitPhase::wants_snapshot(const Uncommitted& output, const Moment& at) const {
  // The sink asks for no snapshot while the previous one is unfinished, or soon after one has failed.
  if (!at.is_persisted || is_forbidden(at) || awaits_barrier_ || over_ < saves_ || at.now < next_snapshot_)
    return false;
  if (output.is_urgent) return true;
  // No periodic snapshot comes after the end, but output should appear while more is prepared.
  return output.is_unsaved && output.is_awaited && (!output.is_growing || at.now - last_save_ >= kBetweenLastSnapshots);
}

std::uint64_t CommitPhase::on_save(bool is_last, Time now) {
  awaits_barrier_ = false;
  has_seen_last_ = is_last;
  last_save_ = now;
  return ++saves_;
}

void CommitPhase::on_durable(std::uint64_t save) {
  over_ = durable_ = save;
  is_refused_ = false;
  dropped_in_a_row_ = 0;
}

void CommitPhase::on_dropped(std::uint64_t save, bool is_for_good, Time now) {
  over_ = save;
  is_refused_ = is_for_good;
  ++dropped_in_a_row_;
  next_snapshot_ = now + kAfterDropped;
}

// Changes after the last snapshot come from windows that were flushed at the end. If the input was cut short, these
// windows are incomplete, and must not be committed.
bool CommitPhase::is_forbidden(const Moment& at) const {
  return is_refused_ || (has_seen_last_ && over_ == saves_ && at.is_cut_short);
}

bool CommitPhase::on_outage(bool has_output, const Moment& at) {
  if (has_failed()) return false;
  state_ = at.is_interrupted && has_output ? State::kFailingAtSignal : State::kOutage;
  return !at.is_interrupted && outage_notices_.allows(at.now);
}

bool CommitPhase::on_success() {
  if (has_failed()) return false;
  state_ = State::kWorking;
  // The user is told of the recovery only after a notice of the outage.
  return outage_notices_.reset();
}

void CommitPhase::on_failure() {
  if (!has_failed()) state_ = State::kFailing;
}

// A signal ends the pause, so the destination gets a last attempt.
bool CommitPhase::may_call(const Moment& at) const {
  return !has_failed() && !is_busy() && (at.is_interrupted || !is_pausing(at.now));
}

bool CommitPhase::is_call_overdue(const Moment& at) const {
  return at.is_interrupted && patient_since_ && at.now - *patient_since_ > patience_;
}

void CommitPhase::on_progress(Time now) {
  if (exit_deadline_) on_exit(now);
}

void CommitPhase::on_restart() {
  state_ = State::kWorking;
  exit_deadline_.reset();
}

}  // namespace penstock::detail
