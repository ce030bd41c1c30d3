#include "penstock/detail/in_order.hpp"

#include <unordered_set>
#include <utility>

#include "client/log.hpp"
#include "client/streams/ordered_queue.hpp"
#include "client/streams/remote_nodes.hpp"
#include "client/streams/remote_outcome.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/remote_stream.hpp"

namespace penstock::detail {
namespace {

// The number of elements that a node delivers before other handlers of the loop get their turn.
constexpr int kTurn = 256;

}  // namespace

template class Receiver<InOrder, RemoteElement>;

InOrder::InOrder(NodeContext context, const char* kind, PortPtr port, Order order, Want want)
    : NodeBase(std::move(context), kind), port_(std::move(port)), want_(want) {
  cannot_be_destroyed();
  queue_ = std::make_shared<OrderedQueue>(
      [loop = this->context().domain->shared_loop(), pump = while_alive([this] { pump(); })] { loop->post(pump); },
      order);
}

InOrder::~InOrder() { cancel_all(port_, queue_->abandon()); }

std::size_t InOrder::in_flight() const { return queue_->size(); }

void InOrder::report(NodeReport& report) const {
  report.rest = [queue = queue_](NodeReport& to) {
    const OrderedQueue::Settled settled = queue->settled();
    (settled.can_leave ? to.ready : to.held) = settled.elements;
  };
}

void InOrder::receive(RemoteElement element, Delivery&) {
  auto ticket = element.ticket;
  const std::uint64_t key = origin_of(ticket).key;
  queue_->push(std::move(ticket), settle_later(port_, std::move(element), want_), key);
}

void InOrder::mark_now(Mark mark, Delivery& delivery) { queue_->push_mark(mark, delivery.hold()); }

void InOrder::pump() {
  for (int turn = 0; turn < kTurn; ++turn) {
    auto item = queue_->pop();
    if (!item) return;
    if (!item->cell) {
      pass_down(item->mark, item->delivery);
      continue;
    }
    observe(item->ticket, item->cell->outcome());
    if (is_dropped(item->cell->outcome())) continue;
    const auto cell = std::move(item->cell);
    const bool delivered = deliver(
        *this, stamp_of(item->ticket),
        [&](Delivery& d) {
          const OutcomeDelivery scope(d);
          emit_settled(item->ticket, cell, d);
        },
        [this, ticket = item->ticket]() mutable {
          ticket.reset();
          pump();
        });
    if (!delivered) return;
  }
  loop()->post(while_alive([this] { pump(); }));
}

// ---- gather -------------------------------------------------------------------------------------

Gather::Gather(NodeContext context, PortPtr port, Order order)
    : InOrder(std::move(context), "gather", std::move(port), order) {}

Gather::~Gather() {
  const std::size_t left = in_flight();
  if (left == 0) return;
  client::log().warn("stream destroyed with elements in flight: {}. Call drain() first to wait for them", left);
}

const char* Gather::why_no_retry() const {
  return "has only the results and cannot run tasks again: use with({.retries = n}) directly after the map that fails";
}

void Gather::fail(const TicketPtr& ticket, Delivery& delivery) {
  const auto& element = origin_of(ticket).element;
  give_up(std::current_exception(), element ? *element : std::any(), delivery);
}

// All scatters before this node exist already, because distributed streams are built from their source on.
void Gather::wants_elements() {
  std::unordered_set<const NodeBase*> seen;
  auto next = upstreams_of(*this);
  while (!next.empty()) {
    const auto node = std::move(next.back());
    next.pop_back();
    if (!seen.insert(node.get()).second) continue;
    if (auto* const scatter = dynamic_cast<Scatter*>(node.get())) {
      scatter->keep_elements();
    } else {
      for (auto& upstream : upstreams_of(*node)) next.push_back(std::move(upstream));
    }
  }
}

}  // namespace penstock::detail
