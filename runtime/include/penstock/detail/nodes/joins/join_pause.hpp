// Pauses the sources of one input of a join, so that the join need not store their elements until the other input has
// caught up.
//
// The other input may depend on the paused one in ways that the graph does not show, such as two pipes of one process.
// So a pause ends when the other input has not moved for a second, and each such end doubles the number of elements
// before the next pause.
//
// For example, look_up() pauses its elements until its table is loaded (table_load.hpp), and a join in event time
// pauses the input that is ahead (detail/time/watermark_pause.hpp).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/shape_cache.hpp"

namespace penstock::detail {

class SourceThrottle;

// A base class that pauses and resumes the sources, while a derived class decides which input must wait. At most one
// input is paused at a time, and none if both share a source. The destructor resumes all sources.
//
// Use it on the join's thread. Side 0 is the left input.
class JoinPause {
 public:
  JoinPause(NodeBase& join, Upstreams& left, Upstreams& right);
  virtual ~JoinPause();
  JoinPause(const JoinPause&) = delete;
  JoinPause& operator=(const JoinPause&) = delete;

  // Call it for each element that the join stores.
  void count(std::size_t side) {
    if (++counts_[side] >= lead_) [[unlikely]]
      pause_if_needed(side);
  }
  // Call it when the answer of must_wait() may have changed.
  void resume_unless_needed() {
    if (paused_side_ && !must_wait(*paused_side_)) resume();
  }

 protected:
  // A node at which the elements of an input begin.
  struct Source {
    Shared<NodeLife> life;
    // A Stream that gets its elements from emit() has no throttle.
    std::shared_ptr<SourceThrottle> throttle;
  };

  // Returns the sources of an input. The result is valid until the next call.
  const std::vector<Source>& sources_of(std::size_t side);
  bool share_a_source();
  // From now on, on_sources_changed() is called on the loop after a source has started, stopped or caught up.
  void watch_sources();
  // Returns the loop of the join if the caller runs on it, or else null.
  Loop* own_loop() const;

  NodeBase& join_;
  const std::array<Upstreams*, 2> inputs_;

 private:
  class Watcher;

  // Returns whether this input should be paused now.
  virtual bool must_wait(std::size_t side) = 0;
  // Returns whether this source of a waiting input may be paused.
  virtual bool may_pause(const SourceThrottle& source) const = 0;
  virtual void on_sources_changed() { resume_unless_needed(); }

  // Finds the sources of both inputs again if an edge has changed.
  void survey();
  void pause_if_needed(std::size_t side);
  void resume();
  std::uint64_t progress_of(std::size_t side);
  // Sets the timer that ends the pause if the other input has not moved.
  void look_later();

  // These count the elements of each input since the last attempt to pause it.
  std::array<std::uint64_t, 2> counts_{};
  std::uint64_t lead_ = 4096;  // After so many elements of an input, the join tries to pause it.
  std::optional<std::size_t> paused_side_;
  std::vector<std::shared_ptr<SourceThrottle>> paused_;
  Loop::Timer timer_;
  std::shared_ptr<Watcher> watcher_;

  ShapeWatch shape_;  // It says when the members below are stale.
  std::array<std::vector<Source>, 2> sources_;
  // These are the finite sources of the whole graph.
  std::vector<std::shared_ptr<SourceThrottle>> finite_sources_;
  bool share_a_source_ = false;
};

}  // namespace penstock::detail
