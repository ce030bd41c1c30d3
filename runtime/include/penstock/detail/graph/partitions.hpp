// The partitions of a source, such as those of a Kafka topic. Each has its own order, so event_time() needs a watermark
// for each. The stamp of an element has the id of its partition.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "penstock/detail/mutex.hpp"

namespace penstock::detail {

// The progress of one partition, which its source and event_time() share. It lets a source pause the partitions that
// are ahead of this one. Thread-safe.
struct PartitionPace {
  std::atomic<bool> has_backlog{false};  // set by the source if further elements are sure to come
  // event_time() sets these two members: how many elements it has got, and the median of their latest times, which a
  // wrong time does not move.
  std::atomic<std::uint64_t> elements{0};
  std::atomic<std::int64_t> time{INT64_MIN};
};

// The list of the partitions that one source reads now. The source changes it, and event_time() reads it. A partition's
// *backlog* is the input that it had at the start. Thread-safe.
class Partitions {
 public:
  struct Partition {
    std::string name;
    bool is_caught_up = false;      // the source has read all that it has
    bool has_read_backlog = false;  // it has read all that it had at the start
    std::shared_ptr<PartitionPace> pace = {};
  };
  using ById = std::map<std::uint64_t, Partition>;

  // The source keeps the list only if an event_time() wants it when the source starts.
  void want() { is_wanted_ = true; }
  bool is_wanted() const { return is_wanted_; }

  // Returns an id that is unique in the process, and never 0.
  std::uint64_t add(std::string name);
  void remove(std::uint64_t id);
  void set_caught_up(std::uint64_t id, bool is_caught_up);
  // Notes that the backlog was read, for a partition that may be too busy to catch up.
  void end_backlog(std::uint64_t id);
  bool have_read_backlog() const;

  // Returns null for an unknown id.
  std::shared_ptr<PartitionPace> pace_of(std::uint64_t id) const;
  bool has_backlog() const;
  // Sets the function that wake() calls. Another source calls wake() when it has moved on. The function runs on any
  // thread, and must not block.
  void when_woken(std::function<void()> function);
  void wake() const;

  // Returns a number that grows when a partition is added or removed.
  std::uint64_t version() const { return version_; }
  ById all() const;

 private:
  std::atomic<bool> is_wanted_{false};
  std::atomic<std::uint64_t> version_{0};
  mutable Mutex mutex_;
  ById all_ PENSTOCK_GUARDED_BY(mutex_);
  std::function<void()> when_woken_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
