#include "penstock/detail/graph/decoupled.hpp"

#include "runtime/graph/outcome_delivery.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"
#include "runtime/graph/sequence/sequence_plan.hpp"

namespace penstock::detail {

constinit thread_local const Delivery* OutcomeDelivery::current = nullptr;

void guarded(NodeBase& node, Delivery& delivery, absl::FunctionRef<void()> action) {
  try {
    action();
  } catch (...) {
    node.handle_error(std::current_exception(), delivery);
  }
}

void report_when_over(NodeBase& node, Delivery delivery) {
  std::move(delivery).finish([graph = node.graph(), flight = Flight(node.graph())](std::exception_ptr error) {
    if (error) graph->report(std::move(error));
  });
}

Delivery hold_of(Mark mark, NodeBase& node, Delivery& delivery) {
  const SequenceTracker* const tracker = tracker_of(node);
  if (!mark.is_watermark() || (tracker != nullptr && tracker->is_crowded())) return delivery.hold();
  Delivery own;
  Delivery held = own.hold();
  report_when_over(node, std::move(own));
  return held;
}

void run_on_behalf_of_nobody(NodeBase& node, absl::AnyInvocable<void(Delivery&)> action) {
  auto run = [&node, action = std::move(action)]() mutable {
    Delivery delivery;
    action(delivery);
    report_when_over(node, std::move(delivery));
  };
  Loop* const loop = node.loop();
  if (loop != nullptr && !loop->on_loop_thread()) {
    loop->post(node.while_alive([run = std::move(run), flight = Flight(node.graph())]() mutable { run(); }));
  } else {
    const InlineEmit scope;
    run();
  }
}

void after_earlier_elements(NodeBase& node, Delivery& delivery, absl::AnyInvocable<void(Delivery&)> action) {
  NodeLives queues = node.loop() != nullptr ? queues_before(node) : NodeLives();
  if (queues.empty()) return action(delivery);
  auto then = [&node, action = std::move(action), held = delivery.hold()]() mutable {
    guarded(node, held, [&] { action(held); });
  };
  send_probe(node, {.nodes = std::move(queues), .visit = [](NodeBase&, Delivery&) {}, .then = std::move(then)});
}

bool report_if_over(NodeBase& node, Delivery& delivery) {
  if (!delivery.immediate()) return false;
  if (auto error = delivery.take_error()) node.graph()->report(std::move(error));
  return true;
}

void finish_later(NodeBase& node, Delivery delivery, absl::AnyInvocable<void()> then) {
  auto loop = node.context().domain->shared_loop();
  auto over = node.while_alive([then = std::move(then), flight = Flight(node.graph())]() mutable { then(); });
  std::move(delivery).finish([loop = std::move(loop), over = std::move(over)](std::exception_ptr error) mutable {
    if (error) over.life()->graph()->report(std::move(error));
    loop->post(std::move(over));
  });
}

bool InHand::push(NodeBase& node, Delivery& delivery, absl::FunctionRef<void(Delivery&)> push) {
  pushed_ = &delivery;
  try {
    push(delivery);
  } catch (...) {
    node.handle_error(std::current_exception(), delivery);
  }
  pushed_ = nullptr;
  id_ = delivery.immediate() ? nullptr : delivery.id();
  return delivery.immediate_success() || report_if_over(node, delivery);
}

OneByOne::OneByOne() = default;
OneByOne::~OneByOne() = default;

bool OneByOne::deliver(NodeBase& node, Stamp stamp, absl::FunctionRef<void(Delivery&)> push, Method then) {
  busy_ = true;
  const bool delivered = detail::deliver(node, in_hand_, std::move(stamp), push, [this, then] {
    over();
    then();
  });
  if (delivered) over();
  return delivered;
}

void OneByOne::wait(Delivery& delivery) {
  if (in_hand_.includes(delivery)) return;
  if (!waiting_) waiting_.reset(new std::vector<Delivery>);
  waiting_->push_back(delivery.hold());
}

void OneByOne::over() {
  busy_ = false;
  waiting_.reset();
}

}  // namespace penstock::detail
