#include "client/blocks/block_results.hpp"

#include <utility>

#include "client/run_cells.hpp"
#include "penstock/detail/graph/node_meter.hpp"

namespace penstock::detail {

BlockResults::BlockResults(Outlet<RemoteElement>& outlet, std::vector<std::string_view> values, CellPtr owner,
                           Duration each)
    : outlet_(&outlet),
      elements_(values.size()),
      cell_(std::make_shared<Cell>(outcome_of(std::move(values), std::move(owner), each))) {}

BlockResults::BlockResults(Inlet<RemoteElement>& gather, absl::AnyInvocable<void(Delivery&)> deliver)
    : gather_(&gather), deliver_(std::move(deliver)), cell_(std::make_shared<Cell>(Outcome())) {}

RemoteElement BlockResults::admitted(std::shared_ptr<SlotOwner> gate, std::size_t slots, std::size_t bytes,
                                     EventNanos watermark) {
  gate_ = std::move(gate);
  slots_ = slots;
  bytes_ = bytes;
  const Ticket::Element each{.stamp = {}, .origin = {.watermark = watermark}};
  return {Ticket(shared_from_this(), std::vector(elements_, each)), {}, std::move(cell_), nullptr};
}

void BlockResults::push(RemoteElement element, Delivery& delivery) {
  if (gather_ != nullptr) return gather_->push(std::move(element), delivery);
  count_in_meter(outlet_->node(), 0, elements_ - 1);
  for (const NodePtr& next : downstreams_of(outlet_->node())) count_in_meter(*next, elements_ - 1, 0);
  outlet_->push_down(std::move(element), delivery);
}

void BlockResults::leave() {
  gate_->free_slots(slots_, bytes_);
  gate_->leave();
}

void BlockResults::observe(Duration run, std::size_t result_bytes, std::size_t elements) {
  if (!are_folded()) gate_->observe(run, result_bytes, elements);
}

void count_in_meter(NodeBase& node, std::size_t taken, std::size_t emitted) {
  if (node.meter() == nullptr) return;
  if (taken > 0) node.meter()->taken(taken);
  if (emitted > 0) node.meter()->emitted(emitted);
}

}  // namespace penstock::detail
