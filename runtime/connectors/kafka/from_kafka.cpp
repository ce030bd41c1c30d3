#include "penstock/connectors/from_kafka.hpp"

#include <algorithm>
#include <asio/post.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#include <map>
#include <system_error>

#include "penstock/detail/time/nanos.hpp"
#include "penstock/sources/from_coroutine.hpp"
#include "runtime/connectors/kafka/consumer.hpp"
#include "runtime/connectors/kafka/oauth.hpp"
#include "runtime/graph/errors/origins.hpp"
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
  std::shared_ptr<TrackedOffsets> offsets = std::make_shared<TrackedOffsets>();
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

// Call it before the coroutine begins, because look_up() takes a source for caught up unless it says otherwise.
TableUse begin_table(detail::CoroutineNode& source, const ConsumerSetup& setup, const Memory& memory) {
  TableUse use = table_use_of(source, setup);
  if (!use.exists()) return use;
  source.partitions()->want();
  source.set_is_behind(true);
  if (memory.table->lacks_a_row.exchange(false)) {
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

template <class T>
std::shared_ptr<Consumer> join(const Emitter<T>& out, SetupPtr setup, const Memory& memory, const TableUse& table) {
  auto positions = out.node().snapshotter() != nullptr || table.reads_all ? memory.positions : nullptr;
  const bool holds_whole_input = detail::output_of(out.node(), detail::kOnlyStreams).needs_whole_input;
  if (holds_whole_input) out.node().partitions()->want();  // a total holds its messages as a window does
  // Without event time, start() reads all messages after the last commit again.
  const auto offsets = out.node().partitions()->is_wanted() ? memory.offsets : std::make_shared<TrackedOffsets>();
  const auto report = [out](std::exception_ptr error) { out.report(std::move(error)); };
  const auto lag = std::make_shared<Lag>(setup->reset_offset());
  out.node().set_lag([lag](detail::NodeReport& to) { lag->add_to(to); });
  return Consumer::join(std::move(setup), {out.loop(), out.executor(), report, out.node().partitions(),
                                           std::move(positions), offsets, memory.fingerprints, lag, memory.share,
                                           holds_whole_input, &out.node(), memory.health_probe, table, memory.table});
}

// Call it before each emit(). If emit() threw before it sent the element, the token would mark an unprocessed message
// as done.
asio::awaitable<void> go_on_unless_stopped() {
  const auto state = co_await asio::this_coro::cancellation_state;
  if (state.cancelled() != asio::cancellation_type::none) {
    throw std::system_error(asio::error::operation_aborted);
  }
}

// Call it immediately before emit(). A snapshot may be taken while emit() waits, and must include the message then.
void count_as_emitted(const detail::NodeBase& source, PartitionPosition& position, const KafkaMessage& message) {
  if (source.life()->closed()) throw std::system_error(asio::error::operation_aborted);  // as emit() would
  position.emitted(message.offset);
}

asio::awaitable<void> emit_all(Emitter<KafkaMessage> out, Consumer& consumer) {
  std::map<std::string, std::map<std::int32_t, detail::OriginMaker>> origins;
  for (;;) {
    co_await go_on_unless_stopped();
    if (auto taken = consumer.take()) {
      Token token;
      if (taken->saved != nullptr) {
        count_as_emitted(out.node(), *taken->saved, taken->message);
        token = consumer.token_of_row(*taken->saved, taken->message.offset);
      } else {
        token = consumer.token(taken->position);
      }
      const KafkaMessage& message = taken->message;
      const detail::OriginId origin = origins[message.topic][message.partition].make(
          message.topic, detail::OriginMaker::Unit::kOffset, static_cast<std::uint64_t>(message.offset), 1,
          message.partition);
      out.node().set_partition(detail::with_partition(origin, taken->partition));
      co_await out.emit(std::move(taken->message), std::move(token));
    } else {
      co_await consumer.ready();
    }
  }
}

struct MessageBatch {
  std::vector<KafkaMessage> messages;
  std::vector<OffsetTracker::Position> positions;
  std::vector<PartitionPosition*> saved;  // instead of `positions`: see Consumer::Taken
};

// An element has only one partition for event_time(). Without that node, all ids are 0.
std::map<std::uint64_t, MessageBatch> by_partition(std::vector<Consumer::Taken> taken) {
  std::map<std::uint64_t, MessageBatch> batches;
  for (auto& each : taken) {
    MessageBatch& batch = batches[each.partition];
    batch.messages.push_back(std::move(each.message));
    each.saved != nullptr ? batch.saved.push_back(each.saved) : batch.positions.push_back(each.position);
  }
  return batches;
}

asio::awaitable<void> emit_all(Emitter<std::vector<KafkaMessage>> out, Consumer& consumer) {
  for (;;) {
    std::vector<Consumer::Taken> taken = co_await consumer.take_batch();
    auto batches = by_partition(std::move(taken));
    for (auto& batch : batches) {
      co_await go_on_unless_stopped();
      Token token = batch.second.saved.empty()
                        ? consumer.token(std::move(batch.second.positions))
                        : consumer.token_of_row(*batch.second.saved.front(), batch.second.messages.front().offset);
      for (std::size_t i = 0; i < batch.second.saved.size(); ++i)
        count_as_emitted(out.node(), *batch.second.saved[i], batch.second.messages[i]);
      out.node().set_partition(batch.first);
      co_await out.emit(std::move(batch.second.messages), std::move(token));
    }
    // emit() lets the loop run only after dozens of elements. So many batches would delay the timer of the commits.
    co_await asio::post(out.executor(), asio::use_awaitable);
  }
}

// Emits until the source stops or fails. Then stays in the group until the elements in flight can be committed.
template <class T>
asio::awaitable<void> consume(Emitter<T> out, SetupPtr setup, Memory memory, TableUse table) {
  const auto consumer = join(out, setup, memory, table);
  std::exception_ptr end;
  try {
    co_await emit_all(out, *consumer);
  } catch (...) {
    end = std::current_exception();
  }
  co_await asio::this_coro::reset_cancellation_state(asio::disable_cancellation());
  auto last_elements = out.node().wind_down([&] { return consumer->unreleased(); }, setup->options.close_timeout);
  co_await std::move(last_elements);
  consumer->leave();
  std::rethrow_exception(end);
}

template <class T>
Source<T> source_of(const char* kind, SetupPtr setup) {
  const LoopRef loop = setup->options.loop;
  const Memory memory{
      std::make_shared<Positions>(setup), std::make_shared<Share>(setup->options.shard),
      make_health_probe(setup->call, setup->options.brokers, setup->options.config, setup->options.oauth_token)};
  return detail::make_coroutine_source<T>(kind,
                                          [setup = std::move(setup), memory](Emitter<T> out) {
                                            return consume(out, setup_in(out.node().graph(), *setup), memory,
                                                           begin_table(out.node(), *setup, memory));
                                          },
                                          {.loop = loop,
                                           .winds_down = true,
                                           .partitions = std::make_shared<detail::Partitions>(),
                                           .saves = [memory](SavedState& saved) { memory.saves(saved); }});
}

SetupPtr checked(const char* call, std::vector<std::string> topics, KafkaSourceOptions options) {
  auto setup = std::make_shared<ConsumerSetup>(ConsumerSetup{call, std::move(topics), std::move(options)});
  setup->check();
  return setup;
}

}  // namespace
}  // namespace kafka

Source<KafkaMessage> from_kafka(std::vector<std::string> topics, KafkaSourceOptions options) {
  auto setup = kafka::checked("from_kafka()", std::move(topics), std::move(options));
  return kafka::source_of<KafkaMessage>("from_kafka", std::move(setup));
}

Source<std::vector<KafkaMessage>> from_kafka_batched(std::vector<std::string> topics, KafkaSourceOptions options) {
  auto setup = kafka::checked("from_kafka_batched()", std::move(topics), std::move(options));
  if (setup->options.max_batch > setup->options.max_outstanding) {
    throw Error("from_kafka_batched(): .max_batch must not be larger than .max_outstanding");
  }
  return kafka::source_of<std::vector<KafkaMessage>>("from_kafka_batched", std::move(setup));
}

}  // namespace penstock
