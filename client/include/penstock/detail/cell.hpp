// A cell receives the outcome of one task, its value or error. Futures and elements of distributed streams wait for it.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/few.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

// The function and arguments of a failed task, with which it can run again.
class FailedTask;

// A stored value: a large result that stays on the worker that made it. The last pointer frees it. If the worker dies,
// the task runs again when the value is needed.
class KeptValue {
 public:
  virtual ~KeptValue() = default;
  virtual std::size_t size() const = 0;  // bytes
};

// A stored value that belongs before byte `at` of the bytes that are here.
struct KeptPart {
  std::size_t at = 0;
  std::shared_ptr<KeptValue> value;
};

// The time at which a wait of this length ends.
inline TimePoint end_after(Interval time) { return std::chrono::steady_clock::now() + time; }

class Cell;

// Waits for the first of several cells. The other cells forget this object soon after is_over(), even if they never settle. Thread-safe.
class FirstSettled {
 public:
  using Then = absl::AnyInvocable<void(std::size_t)>;

  // Makes an object for a single wait.
  explicit FirstSettled(Then then) { expect(std::move(then)); }
  // Makes an object for a series of waits, which lasts until end(). It needs to watch each cell only once.
  FirstSettled();
  FirstSettled(const FirstSettled&) = delete;
  FirstSettled& operator=(const FirstSettled&) = delete;
  ~FirstSettled() { delete then_.load(); }

  // Begins the next wait of a series. A cell of an earlier wait may also call tell().
  void expect(Then then) { delete then_.exchange(new Then(std::move(then))); }
  // Only the first call in each wait passes its index on.
  void tell(std::size_t index);
  void end() { is_over_.store(true, std::memory_order_relaxed); }
  bool is_over() const { return is_over_.load(std::memory_order_relaxed); }
  // Returns a number that no other series has, or 0 for a single wait.
  std::uint64_t series() const { return series_; }

 private:
  const std::uint64_t series_ = 0;
  std::atomic<Then*> then_{nullptr};
  std::atomic<bool> is_over_{false};
};

// The outcomes of consecutive elements of a stream. It has either the values of all of them, or parts.
struct Run {
  struct Part {
    std::size_t elements;
    std::shared_ptr<Cell> cell;  // of one element, or of a run if there are more
  };

  std::vector<std::string_view> values;  // an empty one was dropped by a filter
  std::shared_ptr<const void> owner;     // of their bytes
  std::vector<Part> parts = {};
};

// A task's outcome: the encoded value, or an error.
struct Outcome {
  std::string value;
  std::exception_ptr error;  // null if there is a value
  Duration run{};            // run time of the user's function
  std::shared_ptr<const FailedTask> failed = {};
  Few<KeptPart> kept = {};  // the parts of the value that are on workers, in the order of `at`
  std::shared_ptr<const std::string_view> large = {};  // if not null, the value, instead of `value`
  std::shared_ptr<const Run> many = {};  // for a run, instead of `value`; `run` is then the mean of its elements
  bool is_divided = false;               // `value` has the first results of a run, whose next element still runs

  // The encoded value, without the parts that are on workers.
  std::string_view bytes() const { return large ? *large : std::string_view(value); }
  // The size of the whole value, including the parts that are on workers.
  std::size_t size() const {
    std::size_t size = bytes().size();
    for (const KeptPart& part : kept) size += part.value->size();
    return size;
  }
};

// Thread-safe. A cell settles once. Watchers are called on the thread that settles it, in the order in which they were
// added. Each task has a cell and most are never waited for, so the mutex and condition variable are made by the first
// wait.
//
// A watcher may settle other cells. Their watchers are called after it has returned, so that long chains of cells do
// not overflow the stack.
class Cell {
 public:
  using Watcher = absl::AnyInvocable<void()>;

  Cell() = default;
  explicit Cell(Outcome outcome) : outcome_(std::move(outcome)), claimed_(true), watches_(settled_mark()) {}
  Cell(const Cell&) = delete;
  Cell& operator=(const Cell&) = delete;
  ~Cell();

  bool settled() const { return watches_.load() == settled_mark(); }

  // Only for a settled cell, whose outcome does not change any more.
  const Outcome& outcome() const { return outcome_; }

  // Only the first call has an effect. The caller must hold a pointer to the cell during the call.
  void settle(Outcome outcome);

  // Calls `watcher` when the cell settles, or at once if it has settled.
  void watch(Watcher watcher);
  // Calls first->tell(index) instead.
  void watch(const std::shared_ptr<FirstSettled>& first, std::size_t index);
  // Whether the cell is unsettled, and an earlier wait of this series has watched it. It may return false although that is so.
  bool will_tell(const FirstSettled& first) const {
    return first.series() != 0 && last_series_.load(std::memory_order_relaxed) == first.series() && !settled();
  }

  // Notes that the outcome of this cell depends on `other`, so that cancelling this one also cancels the other.
  void follow(const std::shared_ptr<Cell>& other);
  std::shared_ptr<Cell> followed() const;

  // Notes that the program knows the error of this cell, or will know it. That includes the task where the error began.
  void note_read();
  // Notes that the program does not need this task, so that no error of it counts as unread.
  void note_unwanted() { is_excused_ = true; }
  // Notes that this task has failed because its input has. Call it before settle().
  void inherit_error(const std::shared_ptr<Cell>& input);
  // Whether it has settled with an error that the program has neither read nor asked for.
  bool has_unread_error() const;

  // The id of the task in the session's ledger. Set before other threads can see the cell.
  std::uint64_t id = 0;
  // The position of the task in its client's queue, or 0.
  std::atomic<std::uint64_t> position{0};
  // The number of the client within which `id` identifies the result, or 0. Set together with `id`.
  std::uint32_t client = 0;
  // Whether a later task of a stream has waited for it. Other branches may need it too.
  std::atomic<bool> is_input{false};
  // Whether its future was copied, or is the argument of a task.
  std::atomic<bool> is_shared{false};

  // If a task waits, its thread runs other tasks meanwhile. Both throw TaskCancelled if that task is asked to stop.
  void wait() const;
  bool wait_for(Interval time) const;

 private:
  struct Watch {
    Watcher call;
    Watch* next;
  };
  struct Rare {
    Mutex mutex;
    std::condition_variable settled;
    std::vector<std::pair<std::shared_ptr<FirstSettled>, std::size_t>> firsts PENSTOCK_GUARDED_BY(mutex);
    std::weak_ptr<Cell> followed PENSTOCK_GUARDED_BY(mutex);
    std::shared_ptr<Cell> origin PENSTOCK_GUARDED_BY(mutex);  // of an inherited error
  };
  class DueWatches;
  // The value of watches_ in a settled cell.
  static Watch* settled_mark() { return reinterpret_cast<Watch*>(std::uintptr_t{1}); }
  Rare& rare() const;
  std::shared_ptr<Cell> origin() const;
  void settle_after_fork();

  Outcome outcome_;  // written by the thread that set claimed_
  std::atomic<bool> claimed_{false};
  std::atomic<bool> is_excused_{false};
  std::atomic<Watch*> watches_{nullptr};  // a list, the newest first
  mutable std::atomic<Rare*> rare_{nullptr};
  std::atomic<std::uint64_t> last_series_{0};  // the series of waits that has watched this cell last
};

using CellPtr = std::shared_ptr<Cell>;

// Ends a wait in a task that is asked to stop: cancels the tasks that it has submitted and throws TaskCancelled.
[[noreturn]] void throw_stopped();

}  // namespace penstock::detail
