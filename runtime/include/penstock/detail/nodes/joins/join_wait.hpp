// Handles emits that wait in a join because their input is too far ahead of another input.
#pragma once

#include <any>
#include <cstddef>
#include <cstdint>
#include <exception>

#include "penstock/detail/graph/shape_cache.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

class Delivery;
class NodeBase;

// The error of an emit() that would wait forever.
std::exception_ptr waits_in_vain(std::size_t maxsize);

// Lets `count` waiting emits fail with that error, in their order. take_last() removes the newest one from its queue.
void refuse_emits(NodeBase& join, std::size_t maxsize, std::size_t count,
                  absl::FunctionRef<void(std::any& element, Delivery& delivery)> take_last);

// The waits of one join. Use it on the join's thread.
class JoinWait {
 public:
  // Call it before an emit() waits. Throws Error if it cannot wait because there is no loop. If one source feeds all
  // inputs through nodes that pass elements on immediately, only another emit() can end the wait. If the join then
  // emits nothing for a while, this calls refuse_vain_waits() on it. On a virtual loop, Waiter::wait() does this
  // instead.
  void begin(NodeBase& join, std::size_t maxsize);

  // Call it when the join emits a tuple.
  void note_tuple() { any_tuple_ = true; }

 private:
  void refuse_later(NodeBase& join);
  bool fed_by_one_source(NodeBase& join);

  Loop::Timer timer_;
  ShapeCache<bool> one_source_;
  bool any_tuple_ = false;  // since the timer started
};

}  // namespace penstock::detail
