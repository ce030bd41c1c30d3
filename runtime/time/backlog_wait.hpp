// The input that exists when a job starts, its *backlog*, may be unsorted: a folder may list the file of March before
// that of January. If the watermark followed the newest time at once, all of January would be late. With the option
// any_order, event_time() therefore uses a BacklogWait, which holds the watermark back until the sources have emitted
// their backlog.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/source_control.hpp"

namespace penstock::detail {

// Works in *rounds*, one at a time. A round notes the newest event time, waits until the sources have emitted all the
// input that they have at that moment, and sends a probe after these elements. When the probe arrives, the watermark
// may follow the noted time. So reading an element never makes another element late that was in the input by then.
//
// Most live sources need only one round. The new files of a watched folder have no order either, so it needs a round
// for each step of the watermark.
//
// Use it on the node's thread.
class BacklogWait {
 public:
  // This function lets the watermark follow `newest`. `is_over` says that the watermark need not wait again.
  using Release = std::function<void(EventNanos newest, bool is_over, Delivery&)>;

  // The object sets `is_waiting` while it holds the watermark back, so that other threads can report that.
  BacklogWait(NodeBase& node, std::atomic<bool>& is_waiting, Release release);

  // Tells the object the newest event time that the node has seen. It begins a round unless one is running.
  void offer(EventNanos newest);

 private:
  // The progress of one round. A probe takes it to the threads of the sources.
  struct Round {
    EventNanos newest = kUntimed;
    // Each live source has a test here, under its id, which says whether it has emitted the input of this round.
    std::map<std::uint64_t, PresentInput> inputs = {};
    bool is_read = false;  // All of these tests have passed.
    bool recurs = false;   // The later input of a source has no order either, so further rounds are needed.
  };

  void begin_round();
  void ask_later(const std::shared_ptr<Round>& round);
  void ask_sources(const std::shared_ptr<Round>& round);
  void follow_elements(const std::shared_ptr<Round>& round);
  void end_round(const Round& round);

  NodeBase& node_;
  std::atomic<bool>& is_waiting_;
  const Release release_;
  EventNanos offered_ = kUntimed;   // This is the newest time of offer().
  EventNanos released_ = kUntimed;  // The watermark may follow this time.
};

}  // namespace penstock::detail
