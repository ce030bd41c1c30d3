// Tells nodes that their work is in vain, because all streams after them have ended early, as after take_until().
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// A base of nodes that can cancel their work. A node is *unneeded* once mark_before() has marked it, nothing listens to
// it, and no snapshot needs its elements. Thread-safe.
class Cancellable {
 public:
  // Whether the node may drop the elements that it has not passed on. It must still pass marks on.
  bool is_unneeded() const { return outlet_ != nullptr && may_drop(); }
  // Whether a source has stopped too, so that no other branch handles the dropped elements.
  bool has_stopped_source() const { return has_stopped_source_; }
  void cancel_if_unneeded() {
    if (is_unneeded()) cancel_work();
  }

  // Call it when a node has passed the end on. If that end is early, it marks the nodes before it that nothing else
  // needs. Returns them in the order in which cancel_if_unneeded() must be called.
  static std::vector<NodePtr> mark_before(NodeBase& ended, bool stops_source) PENSTOCK_REQUIRES(shape_mutex());

 protected:
  ~Cancellable() = default;

 private:
  // Cancels the node's work. It is called on any thread, possibly several times.
  virtual void cancel_work() {}
  bool may_drop() const;

  std::atomic<OutletBase*> outlet_{nullptr};  // the node's outlet, once the node is marked
  std::atomic<std::int64_t> last_needed_barrier_{0};
  std::atomic<bool> has_stopped_source_{false};
};

// Tells the sources and the Cancellable nodes before this outlet that it has passed the end on, like tell_sources().
void tell_of_end(OutletBase& outlet);

// Logs why a restarted stream emits nothing: the node has ended it in an earlier run.
void log_earlier_end(const NodeBase& node);

}  // namespace penstock::detail
