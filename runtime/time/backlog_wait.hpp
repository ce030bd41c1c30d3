// Holds the watermark back until the sources have emitted their backlog, for the option any_order of event_time().
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/source_control.hpp"

namespace penstock::detail {

// Works in rounds, one at a time. A round notes the newest time, waits until the sources have emitted all that they
// have then, and sends a probe after these elements. Only then may the watermark follow that time. So an element never
// makes another one late that was already in the input when it was read. Most live sources need one round. A watched
// folder needs one for each step of the watermark.
//
// Use it on the node's thread.
class BacklogWait {
 public:
  // This function lets the watermark follow `newest`. `is_over` says that the watermark need not wait again.
  using Release = std::function<void(EventNanos newest, bool is_over, Delivery&)>;

  // The object sets `is_waiting` while it holds the watermark back, so that other threads can report that.
  BacklogWait(NodeBase& node, std::atomic<bool>& is_waiting, Release release);

  // Says that the watermark would follow this time.
  void offer(EventNanos newest);

 private:
  // The progress of one round. A probe takes it to the threads of the sources.
  struct Round {
    EventNanos newest = kUntimed;
    // The keys are the ids of the live sources.
    std::map<std::uint64_t, PresentInput> inputs = {};
    bool is_read = false;
    bool recurs = false;
  };

  void begin_round();
  void ask_later(const std::shared_ptr<Round>& round);
  void ask_sources(const std::shared_ptr<Round>& round);
  void follow_elements(const std::shared_ptr<Round>& round);
  void end_round(const Round& round);

  NodeBase& node_;
  std::atomic<bool>& is_waiting_;
  const Release release_;
  EventNanos offered_ = kUntimed;
  EventNanos released_ = kUntimed;
};

}  // namespace penstock::detail
