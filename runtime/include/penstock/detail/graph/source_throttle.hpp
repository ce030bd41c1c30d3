// Lets a join or an exchange pause a source, and see how far that source is. For example, orders.look_up(rates) would
// have to store all orders until the rates are loaded. Instead, it pauses the source of the orders until that of the
// rates has caught up. Both sources offer a SourceThrottle for that.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/mutex.hpp"

namespace penstock::detail {

struct TableVersion;

// The handle that a source shares with the nodes that may pause it. A pause holds the delivery of the source's next
// element, as a slow node would. So the source's position is exact, barriers pass, and the queues after it run empty.
// Thread-safe.
class SourceThrottle {
 public:
  // kRange is from_iterable(). kFinite is another source that ends, such as a file. kLive may never end, like a topic.
  enum class Kind : std::uint8_t { kRange, kFinite, kLive };
  // Says whether the source is running. kNew means that it was never started.
  enum class Run : std::uint8_t { kNew, kRunning, kStopped, kFailed };

  explicit SourceThrottle(Kind kind) : kind_(kind) {}

  // ---- for the source ----
  // Counts an element, and holds its delivery during a pause. Call it on the loop, after each element was pushed.
  void after_element(Delivery& delivery) {
    elements_.store(elements() + 1, std::memory_order_relaxed);
    if (is_paused()) [[unlikely]]
      hold(delivery);
  }
  // Notes the state of the source. Only a running source waits, so any other state releases the held delivery.
  void set_run(Run run);
  // Notes that the source has *caught up*: a finite source has come to its end, or a live one has read the input that
  // it found at its start. Returns false if it had caught up before.
  bool catch_up() { return !has_caught_up_.exchange(true); }
  // Publishes the version of the table that the source reads: see runtime/sources/table_refresh.hpp.
  void set_table(std::shared_ptr<const TableVersion> table);

  // ---- for joins ----
  // Returns null unless the source reads a whole table.
  std::shared_ptr<const TableVersion> table();
  Kind kind() const { return kind_; }
  Run run() const { return run_; }
  bool has_caught_up() const { return has_caught_up_; }
  std::uint64_t elements() const { return elements_.load(std::memory_order_relaxed); }
  bool is_paused() const { return pauses_.load(std::memory_order_relaxed) > 0; }
  // The source continues when each pause() has had its resume().
  void pause() { ++pauses_; }
  void resume();

 private:
  void hold(Delivery& delivery);

  const Kind kind_;
  std::atomic<Run> run_{Run::kNew};
  std::atomic<bool> has_caught_up_{false};
  std::atomic<int> pauses_{0};
  std::atomic<std::uint64_t> elements_{0};
  Mutex mutex_;
  Delivery held_ PENSTOCK_GUARDED_BY(mutex_);
  std::shared_ptr<const TableVersion> table_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
