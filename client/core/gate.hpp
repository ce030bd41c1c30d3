// A fast source must not fill the memory with elements that wait for workers. So each scatter() has a *gate*, which
// applies its in-flight limit. The gate also groups consecutive elements into *runs*, which travel as one task. This
// file makes the gate's decisions: which entry gets a slot, joins a run or waits, and what *passes* next to the nodes
// after scatter(). Its owner, ScatterGate (client/streams/scatter_gate.hpp), carries them out. A *ticket* refers to the
// slots of an element or a run.
//
//   enter() --> waiting --> open run --> ready --> pass()
//               no slot     have their slots
//
// The owner stores the entries in these three places, and moves them as the steps say. An entry skips every place that
// it does not need. Only one caller passes at a time, so that the order is kept. If a function returns true for
// "passes", its caller must call pass() until that returns false.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "client/core/in_flight.hpp"

namespace penstock::client {

// The state machine of one gate. It only counts entries, and appends the steps that its owner must carry out. It uses
// no clock or thread, and the owner guards it with a lock.
class Gate {
 public:
  using Duration = std::chrono::nanoseconds;
  using TimePoint = std::chrono::steady_clock::time_point;

  // Describes something that enters the gate, without its data.
  struct Entry {
    enum class Kind : std::uint8_t {
      kElement,
      kLoneElement,  // an element that cannot be copied into a run
      kResults,      // the results of a block; they need one free slot, and take all of theirs
      kMark,
    };
    Kind kind = Kind::kElement;
    std::size_t bytes = 0;
    std::size_t slots = 1;
  };

  // "The entry" is that of enter(), or that of the last kTakeWaiting. The last three steps end their list, and run
  // without the lock.
  enum class Step : std::uint8_t {
    kWait,           // the entry becomes the last waiting one, and its emit() blocks
    kTakeWaiting,    // the first waiting entry becomes the entry
    kOpenRun,        // a kJoinRun follows
    kJoinRun,        // the entry joins the open run
    kCloseRun,       // the open run gets a ticket and becomes the last ready one
    kMakeReady,      // the entry alone gets a ticket and becomes the last ready one
    kRemind,         // call is_run_due() at leaves_at()
    kPassEntry,      // pass the entry on, with its own ticket unless it is a mark
    kPassReady,      // pass the first ready element or run on
    kPassWatermark,  // pass on the last watermark that has entered
  };
  using Steps = std::vector<Step>;

  explicit Gate(InFlightLimits limits) : in_flight_(limits) {}

  // Handles the usual case under load. It takes a slot for an element that joins the open run, which stays open after
  // it. Otherwise returns false, and the caller uses enter().
  bool join_run(std::size_t bytes) {
    if (open_.elements == 0 || open_.elements + 1 >= run_length_ || open_.bytes + bytes >= run_bytes_ ||
        !waiting_.empty() || !makes_runs_ || !in_flight_.has_room(bytes))
      return false;
    take(bytes, 1);
    ++open_.elements;
    open_.bytes += bytes;
    return true;
  }

  // ---- The next five functions return whether the caller passes.

  // Takes an entry. Call close_run() before a mark, so that the mark need not wait for the open run.
  [[nodiscard]] bool enter(const Entry& entry, TimePoint now, Steps& out);
  // Takes a watermark, which passes when no element is left in the gate.
  [[nodiscard]] bool enter_watermark();
  // Closes the open run. If another caller is passing, that caller also passes this run.
  [[nodiscard]] bool close_run(Steps& out);
  // Call it after wakes() has returned true.
  [[nodiscard]] bool wake();
  [[nodiscard]] bool pass(TimePoint now, Steps& out);

  // Call it after slots or tickets have become free, and after the last pass(). If it returns true, call wake() soon,
  // on a thread that may complete an emit().
  [[nodiscard]] bool wakes();
  // Call it at the time that kRemind has asked for. If it returns true, call close_run().
  [[nodiscard]] bool is_run_due(TimePoint now, Steps& out);

  // Takes slots and one ticket, even if the limit is reached.
  void admit(std::size_t elements);
  void free_slots(std::size_t elements, std::size_t bytes) { in_flight_.release(bytes, elements); }
  void free_ticket() { --tickets_; }

  // Calls change(InFlight&).
  template <class Change>
  void change_limit(const Change& change) {
    change(in_flight_);
    run_length_ = in_flight_.run_length();
    run_bytes_ = in_flight_.run_bytes();
  }
  void make_no_runs() { makes_runs_ = false; }
  // From now on, an entry that has a slot also waits while `is_in_pace` returns false: see snapshot_pace.hpp.
  void keep_pace(std::function<bool()> is_in_pace) { is_in_pace_ = std::move(is_in_pace); }

  const InFlight& in_flight() const { return in_flight_; }
  bool suits_blocks() const { return makes_runs_ && in_flight_.suits_blocks(); }
  // Whether nothing is in flight, waits or passes.
  bool is_idle() const {
    return tickets_ == 0 && open_.elements == 0 && waiting_.empty() && passes_ == Passes::kNothing;
  }
  // Returns the time at which the open run must close, even if it is not full.
  TimePoint leaves_at() const { return leaves_at_; }
  // The number of elements to reserve memory for at kOpenRun.
  std::size_t expected_length(std::size_t first_bytes) const;

  // These functions return totals since the gate was made: the slots that were taken, the elements and runs that became
  // ready, and how many of the ready ones have passed.
  std::uint64_t entered() const { return entered_; }
  std::uint64_t readied() const { return readied_; }
  std::uint64_t passed() const { return passed_; }  // the part of readied() that has passed

 private:
  // Says what the passing caller may pass on: only ready entries, or waiting ones too. kNothing means that no caller is
  // passing. A waiting entry completes its emit() when it passes, which can run users' functions. So not every thread
  // may pass it.
  enum class Passes : std::uint8_t { kNothing, kReady, kAll };

  bool begin_passing(Passes what);
  bool enter_mark(const Entry& entry, Steps& out);
  void wait(const Entry& entry, Steps& out);
  bool may_take_waiting() const;
  void take_waiting(TimePoint now, Steps& out);
  bool let_in(const Entry& entry, TimePoint now, Steps& out);
  void open_run(TimePoint now, Steps& out);
  void end_run(Steps& out);
  void make_ready(Step step, Steps& out);
  bool fits_run(const Entry& entry) const;
  bool has_room(const Entry& entry) const;
  bool is_in_pace() const { return !is_in_pace_ || is_in_pace_(); }
  // Returns whether a thread of the cluster may be idle, so that an element should not wait for a run to fill.
  bool needs_work() const { return tickets_ < in_flight_.useful_threads(); }
  void take(std::size_t bytes, std::size_t slots) {
    in_flight_.take(bytes, slots);
    entered_ += slots;
  }

  struct Size {
    std::size_t elements = 0;
    std::size_t bytes = 0;
  };

  InFlight in_flight_;
  std::uint64_t entered_ = 0;
  // This is the size of the open run. It closes when it reaches run_length_ elements or run_bytes_ bytes.
  Size open_;
  std::size_t run_length_ = 1;
  std::size_t run_bytes_ = 0;
  bool makes_runs_ = true;
  std::deque<Entry> waiting_;  // at most one for each emit() in progress, except in cycles

  std::function<bool()> is_in_pace_;
  std::size_t tickets_ = 0;  // the single elements and runs that are in flight
  // So many single elements and runs are ready now. readied_ counts all that have ever become ready.
  std::size_t ready_ = 0;
  std::uint64_t readied_ = 0;
  std::uint64_t passed_ = 0;
  // The last run that has closed had so many elements.
  std::size_t last_length_ = 1;
  TimePoint leaves_at_;
  Passes passes_ = Passes::kNothing;
  bool has_watermark_ = false;  // a watermark has entered, and not passed yet
  // The owner has got a kRemind, and has still to call is_run_due().
  bool is_reminded_ = false;
  // wakes() has returned true, and the owner has still to call wake().
  bool is_waking_ = false;
  bool was_full_ = false;  // the limit was reached; cleared when a quarter of it is free
};

}  // namespace penstock::client
