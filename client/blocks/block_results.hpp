// The results of a part of a block, between scatter() and the node that takes them. They skip the nodes whose functions the
// worker has applied.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/remote_element.hpp"

namespace penstock::detail {

// It owns their slots, and gives all of them back when the last result has left.
class BlockResults final : public SlotOwner, public std::enable_shared_from_this<BlockResults> {
 public:
  // A run of values that leaves this outlet. `owner` keeps them alive. Each has taken this time.
  BlockResults(Outlet<RemoteElement>& outlet, std::vector<std::string_view> values, CellPtr owner, Duration each);
  // Partial results, which enter the queue of this gather(). When it is their turn, it calls `deliver`.
  BlockResults(Inlet<RemoteElement>& gather, absl::AnyInvocable<void(Delivery&)> deliver);

  // Call it once, when the gate has given them slots.
  RemoteElement admitted(std::shared_ptr<SlotOwner> gate, std::size_t slots, std::size_t bytes, EventNanos watermark);
  void push(RemoteElement element, Delivery& delivery);

  bool are_folded() const { return gather_ != nullptr; }
  void deliver(Delivery& delivery) { deliver_(delivery); }

  void free_slots(std::size_t /*elements*/, std::size_t /*bytes*/) override {}
  void leave() override;
  void observe(Duration run, std::size_t result_bytes, std::size_t elements) override;
  BlockResults* block_results() override { return this; }

 private:
  Outlet<RemoteElement>* const outlet_ = nullptr;
  Inlet<RemoteElement>* const gather_ = nullptr;
  absl::AnyInvocable<void(Delivery&)> deliver_;
  const std::size_t elements_ = 1;
  CellPtr cell_;

  std::shared_ptr<SlotOwner> gate_;
  std::size_t slots_ = 0;
  std::size_t bytes_ = 0;
};

// Tells the dashboard of elements that have not passed the node itself.
void count_in_meter(NodeBase& node, std::size_t taken, std::size_t emitted);

}  // namespace penstock::detail
