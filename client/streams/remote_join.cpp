#include "penstock/detail/remote_join.hpp"

#include <utility>

#include "client/streams/room.hpp"
#include "penstock/detail/graph/graph_report.hpp"

namespace penstock::detail {

Parts Parts::sequence(std::size_t count) {
  Parts parts;
  encode_length(count, parts.value_.bytes);
  return parts;
}

void Parts::add(const RemoteElement& element) {
  const Outcome& outcome = element.cell->outcome();
  value_.add(outcome);
  if (!error_) error_ = outcome.error;
}

CellPtr Parts::take() {
  return std::make_shared<Cell>(
      Outcome{std::move(value_.bytes), std::move(error_), {}, nullptr, std::move(value_.kept)});
}

RemoteAssemble::RemoteAssemble(NodeContext context, std::shared_ptr<ScatterGate> gate)
    : NodeBase(std::move(context), Stateless{"assemble"}, kTransportNode), room_(Room::create(std::move(gate))) {
  cannot_be_destroyed();
  life()->set_names_upstream();
}

RemoteAssemble::~RemoteAssemble() = default;

void RemoteAssemble::report(NodeReport& report) const { report.part = NodePart::kOfPrevious; }

void RemoteAssemble::push_value(CellPtr value, Delivery& delivery) {
  push_down({room_->admit(delivery.stamp()), {}, std::move(value), nullptr}, delivery);
  room_->wait(delivery);
}

}  // namespace penstock::detail
