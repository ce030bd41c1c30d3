// Decides for a sink that commits its output after snapshots: when it needs a snapshot, when it calls its destination
// again, and when it gives up.
//
//   kWorking <--> kOutage
//       |            |
//       +-----+------+
//             +--(an error that is no outage)------------------> kFailing ---------+
//             +--(an outage after a signal, with output left)--> kFailingAtSignal -+--> kHalted
//
// In the two failing states, the error is known, and the next decide() tells the sink to give up. In kHalted, the sink
// has done so and has stopped the sources. It returns to kWorking when a source starts. A sink may also halt directly,
// for example when snapshots fail.
//
// The code has no clock, thread or node, so tests can drive it directly. CommitDriver (commit_driver.hpp) carries its
// decisions out.
//
// The *destination* is the database or folder that gets the output. An *outage* is an error that may pass, such as a
// lost connection, so the call is repeated after a pause. A *signal* is SIGINT or SIGTERM, after which the program must
// end soon. The *last snapshot* is the one at the end of the input.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "penstock/detail/warning_limit.hpp"

namespace penstock::detail {

// Describes the output that a sink has not committed.
struct Uncommitted {
  bool exists = false;       // the sink has such output
  bool is_blocked = false;   // the sink can do nothing more until a snapshot is durable
  bool is_unsaved = false;   // some output is in no durable snapshot; that causes one only with `is_awaited`
  bool is_awaited = false;   // drain(), a mark or the end waits for the output
  bool is_growing = false;   // the sink is preparing more output
  bool is_urgent = false;    // a snapshot is due even if nothing waits, for example because the sink is full
  bool may_be_left = false;  // the output may be left to the next run, if the program ends
  bool needs_ticks = false;  // the driver's timer must run, even if no output exists
};

// The state machine of one sink. The on_...() functions record events, and decide() returns what to do next. A *save*
// is a call of the node's saves() for a snapshot. It later becomes durable or is dropped. The object asks for no
// snapshot while an earlier one is open. It is not thread-safe.
class CommitPhase {
 public:
  using Time = std::chrono::steady_clock::time_point;
  using Span = std::chrono::nanoseconds;

  enum class Verdict : std::uint8_t {
    kGoOn,
    kTakeSnapshot,
    // The remaining verdicts make the sink give up.
    kFailed,          // a call has failed with an error that is no outage
    kSignalInOutage,  // the destination is still unavailable after a signal
    kSnapshotsFail,   // many snapshots in a row were dropped, and the program is ending
    kForbidden,       // see is_forbidden(); another part of the graph has reported why
    kOutOfTime,       // the program exits, and no snapshot has come in time
  };
  // The time and the situation of the graph at one decision.
  struct Moment {
    Time now;
    bool is_interrupted = false;  // a signal has come
    bool is_persisted = false;    // the graph has persist()
    bool is_cut_short = false;    // the sources have stopped before the end of their input
  };

  // `after_signal` is the time that a call or the last snapshot gets after a signal.
  explicit CommitPhase(Span after_signal) : patience_(after_signal) {}

  Verdict decide(const Uncommitted& output, const Moment& at);

  // ---- snapshots ----
  // Notes a save, and returns its number. The saves of a run are numbered from 1.
  std::uint64_t on_save(bool is_last, Time now);
  void on_durable(std::uint64_t save);
  // Notes that the snapshot of this save has failed. With `is_for_good`, further snapshots are refused too.
  void on_dropped(std::uint64_t save, bool is_for_good, Time now);

  // Returns the number of the save that will have a change that is made now.
  std::uint64_t next_save() const { return saves_ + 1; }
  bool is_durable(std::uint64_t save) const { return save <= durable_; }
  // Whether the barrier of kTakeSnapshot is still upstream.
  bool awaits_barrier() const { return awaits_barrier_; }
  // Whether the barrier at the end of the input has passed.
  bool has_seen_last() const { return has_seen_last_; }
  // Whether the snapshot at the end of the input is durable, and no other is open.
  bool is_after_last() const { return has_seen_last_ && durable_ == saves_ && !awaits_barrier_; }
  // Whether no further change may become durable.
  bool is_forbidden(const Moment& at) const;

  // ---- calls of the destination ----
  void on_call(Time now) { patient_since_ = now; }
  void on_return() { patient_since_.reset(); }
  void pause_until(Time time) { paused_until_ = time; }
  // on_outage() and on_success() return whether the user should be told.
  bool on_outage(bool has_output, const Moment& at);
  bool on_success();
  // Notes an error that is no outage. The next decide() makes the sink give up.
  void on_failure();

  // Whether a call is running.
  bool is_busy() const { return patient_since_.has_value(); }
  bool is_pausing(Time now) const { return now < paused_until_; }
  // Whether a call may begin: none is running, nothing has failed, and no pause lasts. A signal ends a pause.
  bool may_call(const Moment& at) const;
  // Whether the running call has used up its time after a signal, and should be cancelled.
  bool is_call_overdue(const Moment& at) const;
  bool is_in_outage() const { return state_ == State::kOutage; }
  // has_failed() is true from the moment of a fatal error. is_halted() is true only after the sink has acted on it.
  bool has_failed() const { return state_ >= State::kFailing; }
  bool is_halted() const { return state_ == State::kHalted; }

  // ---- the end ----
  // Notes that the program is about to exit, and starts the time limit for kOutOfTime.
  void on_exit(Time now) { exit_deadline_ = now + patience_; }
  // Notes that some output is done. After on_exit(), that starts the time limit again.
  void on_progress(Time now);
  void on_halt() { state_ = State::kHalted; }
  void on_restart();

 private:
  enum class State : std::uint8_t { kWorking, kOutage, kFailing, kFailingAtSignal, kHalted };

  bool wants_snapshot(const Uncommitted& output, const Moment& at) const;

  const Span patience_;
  State state_ = State::kWorking;
  std::uint64_t saves_ = 0;    // the number of the latest save
  std::uint64_t over_ = 0;     // the latest save that has become durable or was dropped
  std::uint64_t durable_ = 0;  // the latest save that has become durable
  unsigned dropped_in_a_row_ = 0;
  bool awaits_barrier_ = false;
  bool has_seen_last_ = false;
  bool is_refused_ = false;  // the last snapshot that was tried has failed, and so will all further ones
  Time last_save_;
  Time next_snapshot_ = Time::min();  // the earliest time to ask for a snapshot
  Time paused_until_ = Time::min();   // the earliest time to call the destination
  WarningLimit outage_notices_{std::chrono::minutes{1}};
  std::optional<Time> patient_since_;  // during a call: its start, or the last decision before the signal
  std::optional<Time> exit_deadline_;
};

}  // namespace penstock::detail
