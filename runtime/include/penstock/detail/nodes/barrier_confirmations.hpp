// Makes a cut wait in a sink until the elements before it have arrived. They may arrive in any order.
#pragma once

#include <cstddef>
#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/graph/mark.hpp"
#include "penstock/detail/owned.hpp"

namespace penstock::detail {

class NodeBase;

// Use it on the node's thread.
class BarrierConfirmations {
 public:
  BarrierConfirmations();
  ~BarrierConfirmations();

  // Returns the number of cuts before the element.
  std::uint64_t entered() {
    ++after_last_;
    return barriers_;
  }
  void left(NodeBase& sink, std::uint64_t barriers_before);
  void pass(NodeBase& sink, Mark barrier);

  // A dead letter must not overtake a cut. So a failed element that is behind one calls after_barrier().
  bool is_behind_barrier(std::uint64_t barriers_before) const { return barriers_before > passed_; }
  void after_barrier(absl::AnyInvocable<void()> action);

 private:
  struct Waiting;
  void pass_confirmed(NodeBase& sink);

  std::uint64_t barriers_ = 0;
  std::uint64_t passed_ = 0;
  std::size_t after_last_ = 0;
  Owned<Waiting> waiting_;
};

}  // namespace penstock::detail
