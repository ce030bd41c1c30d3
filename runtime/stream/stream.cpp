#include "penstock/detail/stream_class.hpp"

#include <algorithm>
#include <functional>

#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/waiter.hpp"
#include "runtime/graph/cycle_end.hpp"
#include "runtime/graph/errors/wrong_results.hpp"
#include "runtime/graph/graph_sources.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/stream/async_call.hpp"
#include "runtime/tasks/program_events.hpp"

namespace penstock {
namespace {

using Nodes = std::vector<detail::NodePtr>;

std::vector<NodeHandle> handles_of(const Nodes& nodes, const detail::GraphHold& hold) {
  std::vector<NodeHandle> handles;
  for (const auto& node : nodes) handles.emplace_back(hold, node.get());
  return handles;
}

// The node and everything upstream of it, in the order of creation.
Nodes with_all_upstream(detail::NodePtr node) {
  Nodes nodes = nodes_before(*node, detail::kOnlyStreams);
  std::sort(nodes.begin(), nodes.end(), [](const auto& a, const auto& b) { return a->life()->id() < b->life()->id(); });
  return nodes;
}

[[noreturn]] void throw_blocking_on_loop(const char* what, const char* instead) {
  throw LoopError(std::string(what) + " was called on the event loop's own thread and would block it forever: use " +
                  instead + " there");
}

[[noreturn]] void refuse(const char* call, const detail::NodeBase& node, const std::string& why) {
  throw Error(std::string(call) + ": '" + node.name() + "' " + why);
}

// Finds the input of `node` for elements of `from`: the input that `from` was disconnected from, otherwise another
// disconnected input, otherwise the only input that accepts the elements.
detail::Upstreams& inlet_for(const char* call, const detail::NodeBase& from, detail::NodeBase& node,
                             bool (*accepts)(detail::Upstreams*)) {
  std::vector<detail::Upstreams*> fitting = node.inlets();
  if (fitting.empty()) refuse(call, node, "does not take elements");
  fitting.erase(std::remove_if(fitting.begin(), fitting.end(), std::not_fn(accepts)), fitting.end());
  if (fitting.empty()) refuse(call, node, "takes elements of another type");
  for (detail::Upstreams* inlet : fitting) {
    if (inlet->deserted_by(from.life()->id())) return *inlet;
  }
  for (detail::Upstreams* inlet : fitting) {
    if (inlet->deserted()) return *inlet;
  }
  if (fitting.size() == 1) return *fitting.front();
  refuse(call, node,
         "has several inputs for such elements, and all are connected: disconnect() the stream that this one "
         "should replace");
}

// The action of close(). It is queued like an emit(), so that elements emitted earlier arrive first.
void end_outlet(detail::OutletBase& outlet, const detail::NodeLife& life, detail::Delivery& delivery) {
  if (life.refuses()) return;
  life.graph()->check_after_fork();
  outlet.close();
  if (auto* source = outlet.node().as_source()) {
    source->stop_source();
    if (source->ends_later(delivery)) return;
  }
  if (!detail::end_cycle(outlet.node(), nullptr, delivery)) outlet.end_down(delivery);
}

void join(const detail::NodeBase& from, const detail::NodeBase& to) {
  detail::check_not_persisted(from);
  detail::check_not_persisted(to);
  detail::LoopDomain::join(from.context().domain, to.context().domain);
  from.graph()->join(*to.graph());
}

}  // namespace

namespace detail {

void add_to_graph(const NodePtr& node, const std::string& choices) {
  node->life()->set_choices(choices);
  node->graph()->add_node(node);
}

void add_downstream(OutletBase& outlet, const NodePtr& node, Upstreams& inlet, const std::string& choices) {
  add_to_graph(node, choices);
  try {
    node->start();  // before it is connected, because start() may throw
    outlet.add_downstream(inlet);
  } catch (...) {
    destroy(*node);
    throw;
  }
  inlet.end_if_all_had_ended();
}

bool may_enter(const NodeLife& life, Delivery& delivery) {
  check_not_destroyed(life);
  if (const Loop* loop = life.loop()) loop->check_after_fork();
  if (!life.closed()) return true;
  delivery.fail(std::make_exception_ptr(ClosedError("emit() on a closed stream")));
  return false;
}

}  // namespace detail

// Not inline, because a program would compile them for each of its nodes.
NodeHandle::NodeHandle(const detail::GraphHold& hold, detail::NodeBase* node)
    : hold_(hold), node_(node), life_(node->life()) {}
NodeHandle::NodeHandle(const NodeHandle&) = default;
NodeHandle::NodeHandle(NodeHandle&&) noexcept = default;
NodeHandle& NodeHandle::operator=(const NodeHandle&) = default;
NodeHandle& NodeHandle::operator=(NodeHandle&&) noexcept = default;
NodeHandle::~NodeHandle() = default;

void give_location(const NodeHandle& node, const char* location, const std::string& choices) {
  node.life()->set_choices(choices);
  if (location != nullptr) node.life()->set_location(location);
}

void NodeHandle::apply_name(std::string&& name) const { life()->set_name(std::move(name)); }

void NodeHandle::wait_inline(const char* call, const char* instead, detail::Delivery delivery) const {
  delivery.run_rounds();
  if (delivery.immediate()) {
    if (auto error = delivery.take_error()) std::rethrow_exception(error);
    return;
  }
  if (Loop::current() != nullptr) {
    std::move(delivery).finish([graph = hold_.get()](std::exception_ptr error) {
      if (error) graph->report(std::move(error));
    });
    throw LoopError(
        std::string(call) +
        " was called in a callback of an event loop, which it would block. It continues in the background, but use " +
        instead + " there");
  }
  detail::Waiter waiter;
  std::move(delivery).finish([&](std::exception_ptr error) { waiter.complete(std::move(error)); });
  waiter.wait(nullptr, call, *life_);
}

void NodeHandle::run_blocking(const char* call, const char* instead, Token token,
                              detail::StreamActionRef action) const {
  Loop* loop = life_->loop();
  if (loop == nullptr) {
    const detail::InlineEmit scope;
    detail::Delivery delivery(std::move(token));
    action(*life_, delivery);
    if (!delivery.immediate_success()) wait_inline(call, instead, std::move(delivery));
    return;
  }
  if (loop->on_loop_thread()) throw_blocking_on_loop(call, instead);
  loop->check_after_fork();
  detail::Waiter waiter;
  const detail::LoopWait waits(loop, call, instead, waiter);
  loop->post(
      [&, wake_up = detail::WakeUp(waiter), token = std::move(token), flight = detail::Flight(hold_.get())]() mutable {
        waiter.set_stage(detail::Waiter::Stage::kRuns);
        detail::Delivery delivery(std::move(token));
        detail::run_action(action, *life_, delivery);
        waiter.set_stage(detail::Waiter::Stage::kHeld);
        detail::finish_while_lasts(
            loop, std::move(delivery),
            [wake_up = std::move(wake_up), flight = std::move(flight)](std::exception_ptr error) mutable {
              flight = {};
              wake_up(std::move(error));
            });
      });
  waiter.wait(loop, call, *life_);
}

void NodeHandle::run_emit(Token token, detail::StreamActionRef action) const {
  // Not stored while emit() waits, because destroy() must be able to free the node.
  const bool closed = life_->refuses() && pin() && life_->closed();
  if (closed) throw ClosedError("emit() on a closed stream");
  run_blocking("emit()", "async_emit()", std::move(token), action);
}

detail::StreamAction NodeHandle::closing(detail::OutletBase& outlet) {
  return [&outlet](const detail::NodeLife& life, detail::Delivery& delivery) { end_outlet(outlet, life, delivery); };
}

void NodeHandle::close_outlet(detail::OutletBase& outlet) const {
  if (!life_->refuses()) {
    run_blocking("close()", "async_close()", {},
                 [&](const detail::NodeLife& life, detail::Delivery& delivery) { end_outlet(outlet, life, delivery); });
  }
  if (auto error = hold_->take_error()) std::rethrow_exception(error);
}

void NodeHandle::connect_outlet(detail::OutletBase& outlet, const NodeHandle& other,
                                bool (*accepts)(detail::Upstreams*), detail::Upstreams::RecordedType type) const {
  const auto from = pin();
  const auto to = other.pin();
  detail::Upstreams& inlet = inlet_for("connect()", *from, *to, accepts);
  join(*from, *to);
  inlet.set_recorded_type(type);
  const bool replaces = inlet.deserted() && to->inlets().size() > 1;  // a disconnected input of a join
  outlet.add_downstream(inlet);
  if (replaces) inlet.end_if_all_had_ended();
}

void NodeHandle::disconnect_outlet(detail::OutletBase& outlet, const NodeHandle& other) const {
  const auto from = pin();
  const auto to = other.pin();
  const auto inlets = to->inlets();
  const bool found =
      std::any_of(inlets.rbegin(), inlets.rend(), [&](detail::Upstreams* inlet) { return outlet.disconnect(inlet); });
  if (!found) refuse("disconnect()", *to, "is not a downstream node of '" + name() + "'");
}

void NodeHandle::apply(ErrorPolicy policy) const {
  const auto pinned = pin();
  pinned->set_retry(policy.retries());
  if (policy.kind() == ErrorPolicy::Kind::kDeadLetter) {
    policy.attach_(*this);
  } else {
    pinned->set_error_kind(policy.kind());
  }
  for (const detail::NodePtr& hidden : pinned->hidden_nodes()) NodeHandle(hold_, hidden.get()).apply(policy);
}

ErrorPolicy ErrorPolicy::dead_letter(const Stream<Failure>& errors) {
  ErrorPolicy policy(Kind::kDeadLetter);
  policy.attach_ = [errors](const NodeHandle& handle) {
    const auto from = handle.pin();
    const auto to = errors.pin();
    auto& inlet = inlet_for("dead_letter()", *from, *to, &detail::accepts<Failure>);
    join(*from, *to);
    from->set_dead_letter(static_cast<detail::Inlet<Failure>*>(&inlet));
  };
  return policy;
}

ErrorPolicy ErrorPolicy::dead_letter_each(std::function<Stream<Failure>()> make_errors) {
  ErrorPolicy policy(Kind::kDeadLetter);
  policy.attach_ = [make = std::move(make_errors)](const NodeHandle& handle) { dead_letter(make()).attach_(handle); };
  return policy;
}

void NodeHandle::accept(std::string_view cause) const { hold_->accept(detail::risk_named(cause)); }

void NodeHandle::drain() const {
  Loop* loop = life_->loop();
  if (loop != nullptr && loop->on_loop_thread()) {
    throw_blocking_on_loop("drain()", "async_drain()");
  }
  detail::note_wait();
  detail::Waiter waiter;
  const detail::LoopWait waits(loop, "drain()", "async_drain()", waiter);
  hold_->when_drained(detail::WakeUp(waiter), loop);
  waiter.wait(loop, nullptr, *life_);
}

detail::NodePtr NodeHandle::pin() const {
  auto node = life_->pin();
  if (!node) throw DestroyedError("'" + name() + "' was destroyed");
  return node;
}

std::vector<NodeHandle> NodeHandle::upstreams() const {
  const auto node = life_->pin();
  return node ? handles_of(detail::upstreams_of(*node), hold_) : std::vector<NodeHandle>{};
}

std::vector<NodeHandle> NodeHandle::downstreams() const {
  const auto node = life_->pin();
  return node ? handles_of(detail::downstreams_of(*node), hold_) : std::vector<NodeHandle>{};
}

void NodeHandle::start() const {
  const Nodes nodes = with_all_upstream(pin());
  const detail::JointStart together(nodes);
  for (const auto& node : nodes) {
    if (auto* source = node->as_source()) source->start_source();
  }
}

void NodeHandle::stop() const {
  for (const auto& node : with_all_upstream(pin())) {
    if (auto* source = node->as_source()) source->stop_source();
  }
}

void NodeHandle::destroy() const {
  if (const auto node = life_->pin()) detail::destroy(*node);
}

}  // namespace penstock
