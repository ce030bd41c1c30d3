#include "penstock/connectors/from_kafka.hpp"

#include <asio/post.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#include <map>
#include <system_error>

#include "penstock/detail/graph/token_set.hpp"
#include "penstock/detail/time/nanos.hpp"
#include "penstock/sources/from_coroutine.hpp"
#include "runtime/connectors/kafka/consumer.hpp"
#include "runtime/connectors/kafka/oauth.hpp"
#include "runtime/connectors/kafka/runs/message_parser.hpp"
#include "runtime/graph/errors/wrong_results.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock {
namespace kafka {
namespace {

using SetupPtr = std::shared_ptr<const ConsumerSetup>;

// A source keeps these from one start() to the next.
struct Memory {
  std::shared_ptr<Positions> positions;
  std::shared_ptr<Share> share;
  std::shared_ptr<detail::HealthProbe> health_probe;
  std::shared_ptr<OffsetTracker> offsets = std::make_shared<OffsetTracker>();
  std::shared_ptr<Fingerprints> fingerprints = std::make_shared<Fingerprints>();
  std::shared_ptr<TableState> table = std::make_shared<TableState>();

  void saves(SavedState& saved) const {
    share->learn(saved);
    positions->saves(saved);
    fingerprints->saves(saved);
    if (detail::StateSpec* const spec = detail::spec_of(saved)) {
      spec->health_probe = health_probe;
    } else if (saved.is_loading() ? saved.has_more() : !share->is_whole() || table->current_at != 0) {
      share->saves(saved);
      saved.watermark(table->current_at);
    }
  }
};

// Refuses a source that would give a table() only a part of its changes. persist() has checked the shards of its graph.
void refuse_partial_table(const detail::NodeBase& source, const ConsumerSetup& setup, const TableUse& use) {
  const std::string start = std::string(setup.call) + ": the table '" + use.look_up + "' would lack ";
  if (source.snapshotter() == nullptr && setup.options.shard.count > 1)
    detail::refuse_unless_accepted(source, detail::Risk::kSplitKeys,
                                   start + "the rows of the other shards. Remove .shard");
  if (use.reads_all) return;
  detail::refuse_unless_accepted(
      source, detail::Risk::kLostInput,
      start + "the earlier changes. Name the topics without a pattern, and leave auto_offset_reset at \"earliest\"");
}

// Call it before the coroutine begins, because look_up() takes a source for caught up unless it says otherwise.
TableUse begin_table(detail::CoroutineNode& source, const ConsumerSetup& setup, const Memory& memory) {
  TableUse use = table_use_of(source, setup);
  if (!use.exists()) return use;
  source.partitions()->want();
  source.set_is_behind(true);
  if (memory.table->lacks_a_row.exchange(false)) {
    source.partitions()->remove_suspended();  // The watermark must wait for the rows that are read again.
    TableState& table = *memory.table;
    const detail::MutexLock lock(table.mutex);
    for (const auto& [partition, offset] : std::exchange(table.first_lost, {})) *partition = PartitionPosition(offset);
  }
  const bool is_new = memory.positions->is_empty();
  if (is_new) memory.table->current_at = detail::nanos_of(std::chrono::system_clock::now());
  if (is_new && setup.reset_offset() == RD_KAFKA_OFFSET_END) {
    detail::notice(setup.options.reconnect, setup.call,
                   "the table of '" + use.look_up +
                       "' lacks the earlier messages, because auto_offset_reset is \"latest\". For a complete table, "
                       "use \"earliest\"");
  } else if (!use.reads_all && source.snapshotter() == nullptr) {
    detail::notice(setup.options.reconnect, setup.call,
                   "the table of '" + use.look_up + "' lacks the messages that the group " + setup.options.group +
                       " has committed or gives to other members. Give the table a source of its own, with topics "
                       "instead of patterns");
  }
  return use;
}

std::shared_ptr<Consumer> join(detail::CoroutineNode& node, SetupPtr setup, const Memory& memory,
                               const TableUse& table) {
  auto positions = node.snapshotter() != nullptr || table.reads_all ? memory.positions : nullptr;
  const bool holds_whole_input = detail::output_of(node, detail::kOnlyStreams).needs_whole_input;
  if (holds_whole_input) node.partitions()->want();  // a total holds its messages as a window does
  // Without event time, start() reads all messages after the last commit again.
  const auto offsets = node.partitions()->is_wanted() ? memory.offsets : std::make_shared<OffsetTracker>();
  const auto report = [&node](std::exception_ptr error) { node.report(std::move(error)); };
  const auto lag = std::make_shared<Lag>(setup->reset_offset());
  node.set_lag([lag](detail::NodeReport& to) { lag->add_to(to); });
  return Consumer::join(std::move(setup),
                        {node.context().domain->shared_loop(), node.loop()->executor(), report, node.partitions(),
                         std::move(positions), offsets, memory.fingerprints, lag, memory.share, holds_whole_input,
                         &node, memory.health_probe, table, memory.table});
}

// Call it before the messages of an element count as emitted, because emit() may throw before it sends the element.
asio::awaitable<void> go_on_unless_stopped(const detail::NodeBase& source) {
  const auto state = co_await asio::this_coro::cancellation_state;
  if (state.cancelled() != asio::cancellation_type::none || source.life()->closed()) {
    throw std::system_error(asio::error::operation_aborted);
  }
}

using Batch = std::vector<KafkaMessage>;

asio::awaitable<void> emit_batches(Emitter<Batch> out, Consumer& consumer) {
  for (;;) {
    const std::vector<std::unique_ptr<TakenRun>> taken = co_await consumer.take_batch();
    // An element has only one partition for event_time(). Without that node, all ids are 0.
    std::map<std::uint64_t, std::vector<TakenRun*>> by_partition;
    for (const auto& run : taken) by_partition[run->partition()].push_back(run.get());
    for (const auto& [partition, runs] : by_partition) {
      co_await go_on_unless_stopped(out.node());
      std::vector<TakenRun*> left = runs;
      std::erase_if(left, [](const TakenRun* run) { return run->is_revoked(); });
      if (left.empty()) continue;
      Batch batch;
      Token token;
      for (TakenRun* const run : left) detail::add_token(token, run->take_all(batch));
      out.node().set_partition(partition);
      co_await out.emit(std::move(batch), std::move(token));
    }
    // emit() lets the loop run only after dozens of elements. So many batches would delay the timer of the commits.
    co_await asio::post(out.executor(), asio::use_awaitable);
  }
}

using EmitAll = std::function<asio::awaitable<void>(Consumer&)>;

// Emits until the source stops or fails. Then stays in the group until the elements in flight can be committed.
asio::awaitable<void> consume(detail::CoroutineNode& node, EmitAll emit_all, SetupPtr setup, Memory memory,
                              TableUse table) {
  if (table.is_strict) refuse_partial_table(node, *setup, table);
  const auto consumer = join(node, setup, memory, table);
  std::exception_ptr end;
  try {
    co_await emit_all(*consumer);
  } catch (...) {
    end = std::current_exception();
  }
  co_await asio::this_coro::reset_cancellation_state(asio::disable_cancellation());
  auto last_elements = node.wind_down([&] { return consumer->unreleased(); }, setup->options.close_timeout,
                                      [&] { return consumer->releases(); });
  co_await std::move(last_elements);
  consumer->leave();
  std::rethrow_exception(end);
}

// A source that joins its group shares the partitions of its topics with the other members.
std::vector<std::string> topics_of_member(const detail::NodeBase& source, const ConsumerSetup& setup) {
  std::vector<std::string> topics;
  if (source.snapshotter() != nullptr || setup.options.shard.count > 1 ||
      table_use_of(const_cast<detail::NodeBase&>(source), setup).reads_all)
    return topics;
  for (const std::string& topic : setup.topics)
    topics.push_back("the topic " + topic + " of " + setup.options.brokers + " in the group " + setup.options.group);
  return topics;
}

// The parts that both kinds of source share.
struct SourceParts {
  explicit SourceParts(SetupPtr of) : setup(std::move(of)) {}

  detail::CoroutineNode::Options options() const {
    return {.loop = setup->options.loop,
            .winds_down = true,
            .partitions = std::make_shared<detail::Partitions>(),
            .saves = [memory = memory](SavedState& saved) { memory.saves(saved); },
            .divided_inputs = [setup = setup](const detail::NodeBase& node) { return topics_of_member(node, *setup); }};
  }
  asio::awaitable<void> run(detail::CoroutineNode& node, EmitAll emit_all) const {
    return consume(node, std::move(emit_all), setup_in(node.graph(), *setup), memory,
                   begin_table(node, *setup, memory));
  }

  SetupPtr setup;
  Memory memory{
      std::make_shared<Positions>(setup), std::make_shared<Share>(setup->options.shard),
      make_health_probe(setup->call, setup->options.brokers, setup->options.config, setup->options.oauth_token)};
};

SetupPtr checked(const char* call, std::vector<std::string> topics, KafkaSourceOptions options) {
  auto setup = std::make_shared<ConsumerSetup>(ConsumerSetup{call, std::move(topics), std::move(options)});
  setup->check();
  return setup;
}

}  // namespace
}  // namespace kafka

Source<KafkaMessage> from_kafka(std::vector<std::string> topics, KafkaSourceOptions options) {
  const kafka::SourceParts parts(kafka::checked("from_kafka()", std::move(topics), std::move(options)));
  const auto body = [parts](detail::RunSource& node) {
    return parts.run(node, [&node](kafka::Consumer& consumer) { return node.emit_runs(consumer); });
  };
  return detail::make_run_source<KafkaMessage>("from_kafka", body, parts.options(), &kafka::setup_for_messages);
}

Source<std::vector<KafkaMessage>> from_kafka_batched(std::vector<std::string> topics, KafkaSourceOptions options) {
  auto setup = kafka::checked("from_kafka_batched()", std::move(topics), std::move(options));
  if (setup->options.max_batch > setup->options.max_outstanding) {
    throw Error("from_kafka_batched(): .max_batch must not be larger than .max_outstanding");
  }
  const kafka::SourceParts parts(std::move(setup));
  const auto body = [parts](Emitter<kafka::Batch> out) {
    return parts.run(out.node(), [out](kafka::Consumer& consumer) { return kafka::emit_batches(out, consumer); });
  };
  return detail::make_coroutine_source<kafka::Batch>("from_kafka_batched", body, parts.options());
}

}  // namespace penstock
