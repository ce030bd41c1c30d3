// Attaches an ExactlyOnceSink to a stream, for to_kafka() with the option exactly_once. It also refuses two sinks of
// one graph that have the same transactional_id. For that, the process keeps a list of *claims*, one for each sink with
// an id.
#include "runtime/connectors/kafka/sink/exactly_once.hpp"

#include <algorithm>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "runtime/connectors/kafka/sink_setup.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

// Records that a sink uses a transactional_id. The claim lives as long as the sink's node.
struct IdClaim {
  std::shared_ptr<const KafkaSinkSetup> setup;
  Shared<NodeLife> sink;
};

// Adds a claim to the list of this process, and returns the other claims in that list.
std::vector<std::shared_ptr<const IdClaim>> register_claim(const std::shared_ptr<const IdClaim>& claim) {
  static Mutex mutex;
  static std::vector<std::weak_ptr<const IdClaim>> all;
  std::vector<std::shared_ptr<const IdClaim>> others;
  const MutexLock lock(mutex);
  std::erase_if(all, [](const auto& each) { return each.expired(); });
  for (const auto& each : all) {
    if (auto other = each.lock()) others.push_back(std::move(other));
  }
  all.push_back(claim);
  return others;
}

bool is_in_graph_of(const NodeLife& life, NodeBase& member) {
  const MutexLock lock(shape_mutex());
  return std::ranges::any_of(member.graph()->borrowed_nodes(),
                             [&](NodeBase* node) { return node->life()->id() == life.id(); });
}

// Returns the node that was attached to `feeder` last, which is the new sink.
NodeBase& newest_node_after(NodeBase& feeder) {
  return *std::ranges::max(downstreams_of(feeder), {}, [](const NodePtr& node) { return node->life()->id(); });
}

// Destroys the sink and throws Error if its graph has another sink with the same id, because the two would fence each
// other. A sink in another graph is allowed, because that graph may be the successor of this one.
void refuse_shared_id(const std::shared_ptr<const IdClaim>& claim, NodeBase& sink) {
  const KafkaSinkOptions& own = claim->setup->options;
  for (const auto& other : register_claim(claim)) {
    const KafkaSinkOptions& theirs = other->setup->options;
    if (theirs.transactional_id != own.transactional_id || theirs.brokers != own.brokers) continue;
    if (other->sink->destroyed() || !is_in_graph_of(*other->sink, sink)) continue;
    destroy(sink);
    throw Error("to_kafka(): the sinks for the topics " + other->setup->topic + " and " + claim->setup->topic +
                " have the same transactional_id, \"" + own.transactional_id + "\". Give each sink its own");
  }
}

// Creates the sink behind an outbox, which keeps the rows until their snapshot is saved.
template <class T>
Sink attach_outbox(const Stream<T>& stream, const std::shared_ptr<const KafkaSinkSetup>& setup) {
  const KafkaSinkOptions& options = setup->options;
  const auto claim = std::make_shared<IdClaim>(IdClaim{setup, {}});
  // The argument is an aliasing shared_ptr: it points to the setup, but owns the claim.
  auto transactions = kafka::make_transactions({claim, setup.get()});  // they keep the claim alive
  auto to = std::make_shared<kafka::ExactlyOnceSink<T>>(std::move(transactions), options.transactional_id,
                                                        setup->health_probe);
  Sink sink = stream.pipe(transactional(std::move(to), {.max_rows = options.max_in_flight,
                                                        .needs_persist = options.exactly_once,
                                                        .reconnect = options.reconnect,
                                                        .markers_expire = true,
                                                        .independent = true}));
  if (options.transactional_id.empty()) return sink;
  NodeBase& node = newest_node_after(stream.outlet().node());
  claim->sink = node.life();
  refuse_shared_id(claim, node);
  return sink;
}

}  // namespace

Sink attach_with_outbox(const Stream<std::string>& stream, const std::shared_ptr<const KafkaSinkSetup>& setup) {
  return attach_outbox(stream, setup);
}

Sink attach_with_outbox(const Stream<KafkaRecord>& stream, const std::shared_ptr<const KafkaSinkSetup>& setup) {
  return attach_outbox(stream, setup);
}

}  // namespace penstock::detail
