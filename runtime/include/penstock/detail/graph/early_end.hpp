// A node such as take_until() can end its stream *early*, before its input has ended. The nodes before it may then
// still have work that nobody needs, such as tasks on workers. This file tells those nodes, so that they can cancel
// that work and drop their elements. The nodes of distributed streams use it.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// A base of nodes that can cancel their work. A node is *unneeded* once mark_before() has flagged it, no open stream
// gets its output, and no snapshot needs its elements. Thread-safe.
class Cancellable {
 public:
  // Whether the node may drop the elements that it has not passed on. It must still pass marks on.
  bool is_unneeded() const { return outlet_ != nullptr && may_drop(); }
  // Whether the early end has also stopped a source. Then no other branch handles the dropped elements, so their tokens
  // must be marked as not done.
  bool has_stopped_source() const { return has_stopped_source_; }
  void cancel_if_unneeded() {
    if (is_unneeded()) cancel_work();
  }

  // Call it when the node `ended` has passed the end on. If that end is early, it flags the nodes upstream that no
  // other branch needs. Returns them in the order in which cancel_if_unneeded() must be called. `stops_source` says
  // that the caller stops a source because of this end.
  static std::vector<NodePtr> mark_before(NodeBase& ended, bool stops_source) PENSTOCK_REQUIRES(shape_mutex());

 protected:
  ~Cancellable() = default;

 private:
  // Cancels the node's work. It is called on any thread, possibly several times.
  virtual void cancel_work() {}
  bool may_drop() const;

  std::atomic<OutletBase*> outlet_{nullptr};          // the node's outlet, once the node is flagged
  std::atomic<std::int64_t> last_needed_barrier_{0};  // nothing may be dropped before this barrier has left
  std::atomic<bool> has_stopped_source_{false};
};

// Call it when this outlet has passed the end on. It stops the sources upstream whose elements nobody needs any more,
// and cancels the work of the unneeded nodes.
void tell_of_end(OutletBase& outlet);

// Logs why a restarted stream emits nothing: the node has ended it in an earlier run.
void log_earlier_end(const NodeBase& node);

}  // namespace penstock::detail
