#include "penstock/detail/remote_stream.hpp"

#include <functional>
#include <utility>

#include "client/core/run_length.hpp"
#include "client/streams/remote_batches.hpp"
#include "client/streams/remote_nodes.hpp"
#include "penstock/client.hpp"
#include "penstock/detail/fork.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/error.hpp"
#include "runtime/state/checksum.hpp"

namespace penstock::detail {
namespace {

// Makes the stage to send for a function. Throws Error if the function's module has no build-id.
Stage stage_of(const StageSpec& spec) {
  auto stage = make_stage(*spec.entry, spec.constants);
  if (!stage.ok()) throw Error(std::string(stage.status().message()));
  stage->uses = spec.uses;
  return *std::move(stage);
}

GateLimits limits_of(const ScatterOptions& options) {
  return {
      options.window.value_or(options.max_in_flight).at_least(0, "ScatterOptions::max_in_flight"),
      options.window_bytes.value_or(options.max_in_flight_bytes).at_least(1, "ScatterOptions::max_in_flight_bytes")};
}

}  // namespace

// ---- scatter ------------------------------------------------------------------------------------

// The distributed nodes do not run on the loop of the local stream.
NodeContext Scatter::context_for(const Client& client, const Shared<Graph>& graph) {
  auto remote = Shared(new LoopDomain);
  remote->set(client.port()->loop());
  return {graph, std::move(remote)};
}

Scatter::Scatter(NodeContext context, const Client& client, const ScatterOptions& options)
    : NodeBase(std::move(context), Stateless{"scatter"}),
      gate_(ScatterGate::create(
          limits_of(options), client.port(), graph(),
          [this](RemoteElement&& element, Delivery& delivery) {
            const EventNanos before = element.ticket.origin().watermark;
            if (before != kUntimed) pass_down(Mark::watermark(before), delivery);
            if (element.ticket.size() > 1) count_more(element.ticket.size() - 1);
            push_down(std::move(element), delivery);
          },
          [this](Mark mark, Delivery& delivery) { pass_down(mark, delivery); },
          [this, watch = CycleWatch()]() mutable { return watch.is_in_cycle(*this); })) {
  cannot_be_destroyed();
  if (!client.options().worker.empty()) gate_->fit_one_worker();
  client.port()->watch(graph());
}

void Scatter::pass_open_run() {
  if (!cluster_stayed_in_parent()) gate_->flush();
}

void Scatter::report(NodeReport& report) const {
  report.is_scatter = true;
  report.rest = [gate = gate_](NodeReport& to) { to.in_flight = gate->report(); };
}

NodeBase::Holdup Scatter::holdup() const {
  if (gate_->in_flight() == 0) return {};
  return {.why = "waits for results from the cluster", .from_outside = true};
}

// Keys that collide keep their order too, which is harmless. Snapshots store the result.
std::uint64_t Scatter::hash_of(const std::string& key) { return Checksum().add(key).value(); }

std::shared_ptr<const std::any> Scatter::kept(std::any element) {
  return std::make_shared<const std::any>(std::move(element));
}

void Scatter::enter(absl::FunctionRef<void(std::string&)> encode, Origin&& origin, Delivery& delivery) {
  origin.watermark = watermark_.load(std::memory_order_relaxed);
  // Saves an allocation for each element that the gate copies into a run. Several threads may emit at the same time.
  const bool has_spare = !spare_is_taken_.exchange(true, std::memory_order_acquire);
  struct Return {
    std::atomic<bool>* taken;
    ~Return() {
      if (taken != nullptr) taken->store(false, std::memory_order_release);
    }
  } const give_back{has_spare ? &spare_is_taken_ : nullptr};
  std::string own;
  std::string& bytes = has_spare ? spare_ : own;
  bytes.clear();
  LargeRuns arrays;
  {
    const LargeRuns::Noting noting(arrays, bytes);
    encode(bytes);
  }
  if (arrays.empty() && gate_->join_run(bytes, origin, delivery)) return;
  Payload value = arrays.empty() ? Payload(std::move(bytes)) : arrays.join(std::move(bytes), client::kLargestInRun);
  gate_->enter(std::move(value), std::move(origin), delivery);
}

void Scatter::enter(Mark mark, Delivery& delivery) {
  // The gate may hold the last watermark back, and a snapshot does not have it.
  if (const EventNanos last = watermark_.load(std::memory_order_relaxed); mark.is_cut() && last != kUntimed)
    gate_->enter(Mark::watermark(last), delivery);
  if (!mark.is_watermark()) return gate_->enter(mark, delivery);
  watermark_.store(mark.time, std::memory_order_relaxed);
  gate_->enter_watermark(mark.time);
}

// ---- the stream ---------------------------------------------------------------------------------

RemoteStream::RemoteStream(GraphHold hold, Scatter& scatter, const Client& client, Shared<LoopDomain> local)
    : NodeHandle(std::move(hold), &scatter),
      outlet_(&scatter),
      port_(client.port()),
      gate_(scatter.gate()),
      local_(std::move(local)),
      client_(std::make_shared<const Client>(client)) {}
RemoteStream::RemoteStream(const RemoteStream& other) = default;
RemoteStream::RemoteStream(RemoteStream&& other) noexcept = default;
RemoteStream& RemoteStream::operator=(const RemoteStream& other) = default;
RemoteStream& RemoteStream::operator=(RemoteStream&& other) noexcept = default;
RemoteStream::~RemoteStream() = default;

RemoteStream::Futures RemoteStream::futures() const {
  gate_->flush();
  return {hold_, outlet_};
}

RemoteStream RemoteStream::after(RemoteOutlet& outlet) const {
  RemoteStream next = *this;
  static_cast<NodeHandle&>(next) = NodeHandle(hold_, &outlet.node());
  next.outlet_ = &outlet;
  next.drops_ = next.direct_ = false;
  return next;
}

RemoteStream RemoteStream::add_map(const char* kind, const StageSpec& function) const {
  RemoteStream mapped = after(futures().attach<RemoteMapNode>(kind, port_, stage_of(function), client_->options()));
  mapped.drops_ = drops_;
  mapped.direct_ = direct_;
  return mapped;
}

RemoteStream RemoteStream::add_map(Stage named) const {
  RemoteStream mapped = after(futures().attach<RemoteMapNode>("map", port_, std::move(named), client_->options()));
  mapped.drops_ = drops_;
  mapped.direct_ = direct_;
  return mapped;
}

RemoteStream RemoteStream::add_map_batches(const StageSpec& function, const BatchOptions& options) const {
  check_batch_options(options);
  gate_->fit_batches(options.size);
  return after(futures().attach<RemoteBatchNode>(port_, gate_, stage_of(function), client_->options(), options));
}

RemoteStream RemoteStream::add_filter(const char* kind, const StageSpec& predicate) const {
  RemoteStream filtered = add_map(kind, predicate);
  filtered.drops_ = true;
  return filtered;
}

RemoteStream RemoteStream::add_flatten(const StageSpec& items) const {
  const RemoteStream apart = add_map("flatten", items);
  return after(apart.futures().attach<RemoteFlattenNode>(port_, gate_));
}

RemoteStream RemoteStream::add_accumulate(const StageSpec& step, std::optional<std::string> start) const {
  return after(futures().attach<RemoteAccumulateNode>(port_, stage_of(step), client_->options(), std::move(start),
                                                      step.saved_signature));
}

void RemoteStream::reset_state(std::string state) const {
  const auto pinned = pin();
  gate_->flush();
  static_cast<RemoteAccumulateNode&>(*pinned).reset(std::move(state));
}

void RemoteStream::set_options(TaskOptions options) const {
  const auto pinned = pin();
  auto* const map = dynamic_cast<RemoteMapNode*>(pinned.get());
  auto* const batches = dynamic_cast<RemoteBatchNode*>(pinned.get());
  if (map == nullptr && batches == nullptr) {
    throw Error("with(): the node '" + name() +
                "' runs no function, so it has no tasks: call with() directly after a map, starmap, filter or remove");
  }
  if (!options.worker.empty()) gate_->fit_one_worker();
  gate_->flush();
  map != nullptr ? map->set_options(std::move(options)) : batches->set_options(std::move(options));
}

void RemoteStream::set_max_in_flight(Size n) const { gate_->set_max_in_flight(n.at_least(1, "buffer(): n")); }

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
  if (direct_) gate_->make_no_runs();
  return {hold_, &futures().attach<RemoteHopNode>(form(true))};
}

ElementForm RemoteStream::form(bool holds_slots) const {
  return {port_, holds_slots ? gate_ : nullptr, element_signature_};
}

// `local` turns a stream of futures into a stream of vectors of futures. The result has one value for each vector.
template <class Local>
RemoteStream RemoteStream::assembled(const Local& local, bool hold_slots) const {
  auto& settled = make_node<RemoteSettledNode>(pin()->context(), form(hold_slots));
  auto& made = local(Futures(hold_, &settled)).template attach<RemoteAssembleVector<RemoteElement>>(gate_);
  settled.pass_errors_to(made);
  connect_to(settled);
  return after(made);
}

struct RemoteStream::Keys {
  RemoteMapNode& stage;
  RemoteKeyNode& node;
  Stream<KeyedElement> stream;
};

RemoteStream::Keys RemoteStream::keys(const StageSpec& key, bool hold_slots) const {
  const auto before = pin();
  auto& stage = make_node<RemoteMapNode>(before->context(), "key", port_, stage_of(key), client_->options());
  ElementForm keyed = form(hold_slots);
  keyed.key_signature = key.saved_signature;
  auto& node = make_node<RemoteKeyNode>(before->context(), keyed);
  stage.connect(&node);
  return {stage, node, {hold_, &node}};
}

template <class Local>
RemoteStream RemoteStream::assembled_by_key(const StageSpec& key, const Local& local, bool hold_slots) const {
  const Keys keys = this->keys(key, hold_slots);
  auto& made = local(keys.stream).template attach<RemoteAssembleVector<KeyedElement>>(gate_);
  keys.node.pass_errors_to(made);
  futures().outlet().connect(&keys.stage);
  return after(made);
}

RemoteStream RemoteStream::add_keyed_accumulate(const StageSpec& key, const StageSpec& step, std::string start,
                                                const KeyOptions& options) const {
  const std::size_t max_keys = options.max_keys.at_least(1, "keyed_accumulate(): max_keys");
  Stage stage = stage_of(step);
  const Keys keys = this->keys(key, true);
  auto& made = keys.stream.attach<RemoteKeyedAccumulateNode>(
      port_, std::move(stage), client_->options(), std::move(start), max_keys,
      RemoteKeyedAccumulateNode::Signatures{key.saved_signature, step.saved_signature});
  keys.node.pass_errors_to(made);
  futures().outlet().connect(&keys.stage);
  return after(made);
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

RemoteStream RemoteStream::add_slice(Size start, std::optional<Size> end, Size step) const {
  return after(singles().slice(start, end, step).outlet());
}
RemoteStream RemoteStream::add_delay(Interval interval, const DelayOptions& options) const {
  return after(singles().delay(interval, options).outlet());
}
RemoteStream RemoteStream::add_latest(const TimeOptions& options) const {
  return after(singles().latest(options).outlet());
}
RemoteStream RemoteStream::add_debounce(Interval interval, const TimeOptions& options) const {
  return after(singles().debounce(interval, options).outlet());
}
RemoteStream RemoteStream::add_throttle(Interval interval, const TimeOptions& options) const {
  return after(singles().throttle(interval, options).outlet());
}
RemoteStream RemoteStream::add_rate_limit(Interval interval, const TimeOptions& options) const {
  return after(singles().rate_limit(interval, options).outlet());
}

RemoteStream RemoteStream::add_union(std::initializer_list<const RemoteStream*> others) const {
  const Futures all = singles().union_with();
  for (const RemoteStream* other : others) other->singles().connect(all);
  return after(all.outlet());
}

RemoteStream::Input RemoteStream::join_input() const {
  gate_->flush();
  auto& settled = make_node<RemoteSettledNode>(pin()->context(), form(false));
  return {outlet_, &settled, {hold_, &settled}};
}

void RemoteStream::connect_inputs(const std::vector<Input>& inputs, RemoteAssemble& made, JoinErrors errors) {
  for (const Input& input : inputs) {
    if (errors == JoinErrors::kAround) input.node->pass_errors_to(made);
    input.from->connect(input.node);
  }
}

}  // namespace penstock::detail
