#include "penstock/detail/remote_stream.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "client/core/in_flight.hpp"
#include "client/keyed/remote_accumulate.hpp"
#include "client/keyed/remote_keyed_accumulate.hpp"
#include "client/streams/remote_batches.hpp"
#include "client/streams/remote_debounce.hpp"
#include "client/streams/remote_nodes.hpp"
#include "penstock/client.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/error.hpp"
#include "runtime/graph/sequence/sequence_plan.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

// Makes the stage to send for a function. Throws Error if the function's module has no build-id.
Stage stage_of(const StageSpec& spec) {
  auto stage = make_stage(*spec.entry, spec.constants);
  if (!stage.ok()) throw Error(std::string(stage.status().message()));
  stage->uses = spec.uses;
  stage->moves_argument = spec.moves_argument;
  stage->only_counts = spec.only_counts;
  stage->saved = spec.saved;
  stage->name = spec.saved.name;
  return *std::move(stage);
}

}  // namespace

// The gate of a scatter(), and those of the inner ones after it. They have the same limits.
struct RemoteStream::Gates {
  explicit Gates(const Scatter& first)
      : first_scatter(first.life()->id()), options(first.first_options()), all{first.gate()} {}

  const std::uint64_t first_scatter;  // its id
  Mutex mutex;
  ScatterOptions options PENSTOCK_GUARDED_BY(mutex);
  std::vector<std::weak_ptr<ScatterGate>> all PENSTOCK_GUARDED_BY(mutex);
};

RemoteStream::RemoteStream(GraphHold hold, Scatter& scatter, const Client& client, Shared<LoopDomain> local)
    : NodeHandle(std::move(hold), &scatter),
      gates_(std::make_shared<Gates>(scatter)),
      outlet_(&scatter),
      gate_(scatter.gate()),
      port_(client.port()),
      local_(std::move(local)),
      client_(std::make_shared<const Client>(client)) {}
RemoteStream::RemoteStream(const RemoteStream& other) = default;
RemoteStream::RemoteStream(RemoteStream&& other) noexcept = default;
RemoteStream& RemoteStream::operator=(const RemoteStream& other) = default;
RemoteStream& RemoteStream::operator=(RemoteStream&& other) noexcept = default;
RemoteStream::~RemoteStream() = default;

struct RemoteStream::InClient {
  InClient(OutletBase& its_local, MakeScatter its_make) : local(its_local), make(its_make) {}

  OutletBase& local;
  const MakeScatter make;
  Mutex mutex;
  Scatter* scatter PENSTOCK_GUARDED_BY(mutex) = nullptr;
};

RemoteOutlet& RemoteStream::outlet() const {
  if (!in_client_) return *outlet_;
  const NodePtr local = pin();
  const MutexLock lock(in_client_->mutex);
  if (in_client_->scatter == nullptr) {
    const MutexLock gates_lock(gates_->mutex);
    in_client_->scatter =
        static_cast<Scatter*>(in_client_->make(hold_, in_client_->local, *client_, gates_->options).get());
    gates_->all.push_back(in_client_->scatter->gate());
    in_client_->scatter->set_inner();
  }
  return *in_client_->scatter;
}

const std::shared_ptr<ScatterGate>& RemoteStream::gate() const {
  return in_client_ ? static_cast<Scatter&>(outlet()).gate() : gate_;
}

OutletBase* RemoteStream::local_outlet() const {
  check_not_destroyed(*life());
  return in_client_ ? &in_client_->local : nullptr;
}

RemoteStream RemoteStream::after_local(OutletBase& local, MakeScatter scatter) const {
  RemoteStream next = *this;
  static_cast<NodeHandle&>(next) = NodeHandle(hold_, &local.node());
  next.in_client_ = std::make_shared<InClient>(local, scatter);
  next.local_ = local.node().context().domain;
  next.drops_ = false;
  next.direct_ = true;
  return next;
}

RemoteStream::Futures RemoteStream::futures() const {
  gate()->flush();
  return {hold_, &outlet()};
}

RemoteStream RemoteStream::after(RemoteOutlet& outlet) const {
  RemoteStream next = *this;
  static_cast<NodeHandle&>(next) = NodeHandle(hold_, &outlet.node());
  next.gate_ = gate();
  next.in_client_ = nullptr;
  next.outlet_ = &outlet;
  next.drops_ = next.direct_ = false;
  return next;
}

RemoteStream RemoteStream::add_map(const char* kind, const StageSpec& function, NodeFacts facts) const {
  RemoteStream mapped =
      after(futures().attach<RemoteMapNode>(kind, facts, port_, stage_of(function), client_->options()));
  mapped.drops_ = drops_;
  mapped.direct_ = direct_;
  return mapped;
}

RemoteStream RemoteStream::add_map(Stage named) const {
  RemoteStream mapped =
      after(futures().attach<RemoteMapNode>("map", kConsumingNode, port_, std::move(named), client_->options()));
  mapped.drops_ = drops_;
  mapped.direct_ = direct_;
  return mapped;
}

RemoteStream RemoteStream::add_map_batches(const StageSpec& function, const BatchOptions& options) const {
  check_batch_options(options);
  gate()->fit_batches(options.size);
  return after(futures().attach<RemoteBatchNode>(port_, gate(), stage_of(function), client_->options(), options));
}

RemoteStream RemoteStream::add_filter(const char* kind, const StageSpec& predicate) const {
  RemoteStream filtered = add_map(kind, predicate, kFilteringNode);
  filtered.drops_ = true;
  return filtered;
}

RemoteStream RemoteStream::add_flatten(const StageSpec& items, BlockFunction::Make in_block) const {
  const RemoteStream apart = add_map("flatten", items);
  return after(apart.futures().attach<RemoteFlattenNode>(port_, gate(), in_block));
}

RemoteStream RemoteStream::add_accumulate(const StageSpec& step, std::optional<std::string> start) const {
  RemoteStream states = after(futures().attach<RemoteAccumulateNode>(port_, stage_of(step), client_->options(),
                                                                     std::move(start), step.saved_signature));
  states.drops_ = drops_;  // its runs keep the empty values of filtered elements
  return states;
}

void RemoteStream::reset_state(std::string state) const {
  const auto pinned = pin();
  auto& node = static_cast<RemoteAccumulateNode&>(*pinned);
  gate()->flush();
  // Elements that have passed the gate are in the node's queue, unless they wait in another one. A loop must not block.
  if (Loop::current() != nullptr || queues_before(node).size() == 1) return node.reset(std::move(state));
  run_blocking("reset()", "", {}, [&](const NodeLife&, Delivery& delivery) {
    after_earlier_elements(node, delivery, [&](Delivery&) { node.reset(std::move(state)); });
  });
}

void RemoteStream::set_options(TaskOptions options) const {
  const auto pinned = pin();
  auto* const map = dynamic_cast<RemoteMapNode*>(pinned.get());
  auto* const batches = dynamic_cast<RemoteBatchNode*>(pinned.get());
  if (map == nullptr && batches == nullptr) {
    throw Error("with(): the node '" + name() +
                "' runs no function, so it has no tasks: call with() directly after a map, starmap, filter or remove");
  }
  if (!options.worker.empty()) gate()->fit_one_worker();
  gate()->flush();
  map != nullptr ? map->set_options(std::move(options)) : batches->set_options(std::move(options));
  const MutexLock lock(shape_mutex());
  note_new_shape();  // the executor of blocks has the old options
}

void RemoteStream::set_max_in_flight(Size n) const {
  const std::size_t elements = n.at_least(1, "buffer(): n");
  std::vector<std::weak_ptr<ScatterGate>> gates;
  {
    const MutexLock lock(gates_->mutex);
    gates_->options.max_in_flight = elements;
    gates = gates_->all;
  }
  for (const auto& each : gates) {
    if (const auto alive = each.lock()) alive->set_max_in_flight(elements);
  }
}

NodeContext RemoteStream::local_context() const {
  auto domain = local_;
  if (domain->loop() == nullptr) {
    // The local stream has no loop, so the results need another one.
    domain = Shared(new LoopDomain);
    domain->set(port_->loop());
  }
  return {node().graph(), std::move(domain)};
}

// ---- windows and joins --------------------------------------------------------------------------

// They need not wait for the tasks, except after a filter, because only the finished task says whether the element was
// dropped.
RemoteStream::Futures RemoteStream::singles() const {
  if (drops_) return {hold_, &futures().attach<RemoteSettledNode>(form(true))};
  return {hold_, &futures().attach<RemoteHopNode>(form(true))};
}

ElementForm RemoteStream::form(bool holds_slots) const {
  return {port_, holds_slots ? gate() : nullptr, element_signature_};
}

// `local` turns a stream of futures into a stream of vectors of futures. The result has one value for each vector.
template <class Local>
RemoteStream RemoteStream::assembled(const Local& local, bool hold_slots) const {
  auto& settled = make_node<RemoteSettledNode>(outlet().node().context(), form(hold_slots));
  auto& made = local(Futures(hold_, &settled)).template attach<RemoteAssembleVector<RemoteElement>>(gate());
  settled.pass_errors_to(made);
  if (!hold_slots) settled.pass_runs_to(made);
  connect_to(settled);
  return after(made);
}

struct RemoteStream::Keys {
  RemoteMapNode& stage;
  RemoteKeyNode& node;
  Stream<KeyedElement> stream;
};

RemoteStream::Keys RemoteStream::keys(const StageSpec& key, bool hold_slots) const {
  const NodeBase* const before = &outlet().node();
  auto& stage =
      make_node<RemoteMapNode>(before->context(), "key", kTransportNode, port_, stage_of(key), client_->options());
  ElementForm keyed = form(hold_slots);
  keyed.key_signature = key.saved_signature;
  auto& node = make_node<RemoteKeyNode>(before->context(), keyed);
  stage.connect(&node);
  return {stage, node, {hold_, &node}};
}

template <class Local>
RemoteStream RemoteStream::assembled_by_key(const StageSpec& key, const Local& local, bool hold_slots) const {
  const Keys keys = this->keys(key, hold_slots);
  auto& made = local(keys.stream).template attach<RemoteAssembleVector<KeyedElement>>(gate());
  keys.node.pass_errors_to(made);
  futures().outlet().connect(&keys.stage);
  return after(made);
}

RemoteStream RemoteStream::add_keyed_accumulate(const StageSpec& key, KeyHash key_hash, const StageSpec& step,
                                                std::string start, const KeyOptions& options) const {
  const std::size_t max_keys = options.max_keys.at_least(1, "keyed_accumulate(): max_keys");
  Stage stage = stage_of(step);
  const RemoteStream keyed = add_map("key", key, kTransportNode);
  RemoteStream states = after(keyed.futures().attach<RemoteKeyedAccumulateNode>(
      port_, gate(), std::move(stage), client_->options(), std::move(start), max_keys,
      RemoteKeyedAccumulateNode::Signatures{key.saved_signature, step.saved_signature, key_hash}));
  states.drops_ = drops_;  // as in add_accumulate()
  return states;
}

RemoteStream RemoteStream::add_unique(const StageSpec& key, const UniqueOptions& options) const {
  const Keys keys = this->keys(key, true);
  auto& made = keys.stream.unique(&KeyedElement::key, options).attach<RemoteUnkeyNode>();
  keys.node.pass_errors_to(made);
  futures().outlet().connect(&keys.stage);
  return after(made);
}

RemoteStream RemoteStream::add_partition(Size n, const PartitionOptions& options) const {
  return assembled([&](const Futures& s) { return s.partition(n, options); });
}
RemoteStream RemoteStream::add_partition(Size n, const StageSpec& key, const PartitionOptions& options) const {
  return assembled_by_key(key, [&](const auto& s) { return s.partition(n, &KeyedElement::key, options); });
}
RemoteStream RemoteStream::add_partition_unique(Size n, const StageSpec& key, Keep keep) const {
  return assembled_by_key(key, [&](const auto& s) { return s.partition_unique(n, &KeyedElement::key, keep); });
}
RemoteStream RemoteStream::add_sliding_window(Size n, bool return_partial) const {
  return assembled([&](const Futures& s) { return s.sliding_window(n, return_partial); });
}
RemoteStream RemoteStream::add_timed_window(Interval interval, const TimedWindowOptions& options) const {
  return assembled([&](const Futures& s) { return s.timed_window(interval, options); }, true);
}
RemoteStream RemoteStream::add_timed_window_unique(Interval interval, const StageSpec& key, Keep keep,
                                                   const TimedWindowOptions& options) const {
  return assembled_by_key(
      key, [&](const auto& s) { return s.timed_window_unique(interval, &KeyedElement::key, keep, options); }, true);
}

std::pair<RemoteStream, Collected<RemoteElement>> RemoteStream::add_collect() const {
  std::optional<Collected<RemoteElement>> collected;
  RemoteStream made = assembled([&](const Futures& s) { return collected.emplace(s.collect()); });
  return {std::move(made), *std::move(collected)};
}

// `local` attaches a node that passes only some elements. A failed element must neither be dropped nor displace another
// one, so the node waits for the results of the functions before it.
template <class Local>
RemoteStream RemoteStream::selected(const Local& local) const {
  if (in_client_ || life()->id() == gates_->first_scatter) {
    gate()->make_no_runs();  // The node sees each element at the time of its emit().
    return after(local(singles()).outlet());
  }
  auto& settled = make_node<RemoteSettledNode>(outlet().node().context(), form(true));
  RemoteOutlet& chosen = local(Futures(hold_, &settled)).outlet();
  settled.pass_errors_to(chosen);
  connect_to(settled);
  return after(chosen);
}

RemoteStream RemoteStream::add_slice(Size start, std::optional<Size> end, Size step) const {
  return selected([&](const Futures& s) { return s.slice(start, end, step); });
}
RemoteStream RemoteStream::add_delay(Interval interval, const DelayOptions& options) const {
  // No emit() waits for a run. That matters only if the node can be full before the in-flight limit is reached.
  if (direct_ && !drops_ && options.limit.at_least(1, "delay(): limit") < client::InFlight::kMost)
    gate()->make_no_runs();
  return after(singles().delay(interval, options).outlet());
}
RemoteStream RemoteStream::add_latest(const TimeOptions& options) const {
  return selected([&](const Futures& s) { return s.latest(options); });
}
RemoteStream RemoteStream::add_debounce(Interval interval, const TimeOptions& options) const {
  const Duration quiet = interval.not_negative("debounce(): the interval");
  return selected([&](const Futures& s) { return s.handle(s.attach<RemoteDebounceNode>(quiet, options.loop)); });
}
RemoteStream RemoteStream::add_throttle(Interval interval, const TimeOptions& options) const {
  return selected([&](const Futures& s) { return s.throttle(interval, options); });
}
RemoteStream RemoteStream::add_rate_limit(Interval interval, const TimeOptions& options) const {
  // Each emit() waits until the client's loop has passed its element. If that wait would be longer than the interval, the
  // stream could not reach its rate, so the elements travel in runs instead.
  constexpr std::chrono::microseconds kHandOff{100};
  if (direct_ && !drops_ && interval.not_negative("rate_limit(): the interval") >= kHandOff) gate()->make_no_runs();
  return after(singles().rate_limit(interval, options).outlet());
}

RemoteStream RemoteStream::add_union(std::initializer_list<const RemoteStream*> others) const {
  // After a union with such an input, no element has a known origin. So the errors of all inputs must get theirs before it.
  const auto loses_origins = [](const RemoteStream* input) {
    return input_of(input->node(), kOnlyStreams).borrows_origins;
  };
  const bool waits = loses_origins(this) || std::ranges::any_of(others, loses_origins);
  const auto elements_of = [waits](RemoteStream input) {
    input.drops_ = input.drops_ || waits;
    return input.singles();
  };
  const Futures all = elements_of(*this).union_with();
  for (const RemoteStream* other : others) elements_of(*other).connect(all);
  return after(all.outlet());
}

RemoteStream::Input RemoteStream::join_input() const {
  gate()->flush();
  auto& settled = make_node<RemoteSettledNode>(outlet().node().context(), form(false));
  return {&outlet(), &settled, {hold_, &settled}};
}

void RemoteStream::connect_inputs(const std::vector<Input>& inputs, RemoteAssemble& made, Pairing pairing) {
  for (const Input& input : inputs) {
    input.node->pass_errors_to(made);
    if (pairing == Pairing::kByNumber && inputs.size() > 1) input.node->set_feeds_zip();
    input.from->connect(input.node);
  }
}

}  // namespace penstock::detail
