// Makes a barrier wait in a sink until the elements before it have reached their destination. A sink that sends to a
// broker or a socket (sending_sink.hpp) learns only later that an element has arrived. If a snapshot counted the
// element as done before that confirmation, a crash could lose it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/graph/mark.hpp"
#include "penstock/detail/owned.hpp"

namespace penstock::detail {

class NodeBase;

// Counts the unconfirmed elements between the barriers of a sink whose sends complete in any order. A barrier passes
// only when all elements before it have left, so a snapshot never covers an element that may still be lost. Barriers
// pass in their order. Use it on the node's thread.
class BarrierConfirmations {
 public:
  BarrierConfirmations();
  ~BarrierConfirmations();

  // Counts a new element, and returns the number of barriers before it. Pass that number to left().
  std::uint64_t entered() {
    ++after_last_;
    return barriers_;
  }
  // Notes that an element has been confirmed or has failed, and passes the barriers that have waited only for it.
  void left(NodeBase& sink, std::uint64_t barriers_before);
  // Takes a barrier, and passes it on as soon as all elements before it have left.
  void pass(NodeBase& sink, Mark barrier);

  // Returns whether the element came after a barrier that still waits. A dead letter must not overtake a barrier, so
  // such an element must fail through after_barrier().
  bool is_behind_barrier(std::uint64_t barriers_before) const { return barriers_before > passed_; }
  // Posts the action to the sink's loop when the next barrier has passed.
  void after_barrier(absl::AnyInvocable<void()> action);

 private:
  struct Waiting;
  void pass_confirmed(NodeBase& sink);

  std::uint64_t barriers_ = 0;  // the barriers that have come
  std::uint64_t passed_ = 0;    // the barriers that were passed on
  std::size_t after_last_ = 0;  // the unconfirmed elements after the newest barrier
  Owned<Waiting> waiting_;
};

}  // namespace penstock::detail
