#include "runtime/connectors/kafka/consumer.hpp"

#include <algorithm>
#include <asio/use_awaitable.hpp>
#include <thread>

#include "penstock/detail/sources/coroutine_source.hpp"
#include "runtime/connectors/kafka/message.hpp"
#include "runtime/connectors/kafka/partitions/partition_list.hpp"
#include "runtime/connectors/kafka/teardown.hpp"
#include "runtime/connectors/kafka/temporary_errors.hpp"
#include "runtime/time/source_clocks.hpp"

namespace penstock::kafka {
namespace {

void wake_by(const Queue& queue, const EventFd& fd) {
  static constexpr std::uint64_t kOne = 1;
  rd_kafka_queue_io_event_enable(queue.get(), fd.get(), &kOne, sizeof kOne);
}

// How long librdkafka waits for an answer when it leaves the group.
constexpr auto kLeaveTimeout = std::chrono::seconds{6};
// How long the loop waits for a request of the PartitionFinder or the Inspector.
constexpr auto kFinderTimeout = std::chrono::milliseconds{200};

// Adds the partition, which the messages of librdkafka do not contain.
std::string error_text_of(const rd_kafka_message_t& failed) {
  const std::string text = rd_kafka_message_errstr(&failed);
  if (failed.rkt == nullptr || failed.partition < 0) return text;
  return std::string(rd_kafka_topic_name(failed.rkt)) + " [" + std::to_string(failed.partition) + "]: " + text;
}

// If the client did not leave the group, librdkafka waits for outstanding answers, up to session.timeout.ms. The loop
// must not wait for that.
void destroy_in_background(rd_kafka_t* client, std::shared_ptr<Brokers> brokers, std::shared_ptr<OffsetResets> resets,
                           std::unique_ptr<PartitionFinder> finder, std::unique_ptr<Inspector> inspector) {
  std::thread([client, brokers = std::move(brokers), resets = std::move(resets), finder = std::move(finder),
               inspector = std::move(inspector)]() mutable {
    finder.reset();
    inspector.reset();
    rd_kafka_destroy_flags(client, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
  }).detach();
}

// A window in event time holds its messages until later ones close it. So the usual limit would stop many streams forever.
std::size_t most_outstanding(const KafkaSourceOptions& options, bool has_event_time) {
  constexpr std::size_t kWithEventTime = 10'000'000;
  const std::size_t given = options.max_outstanding;
  return has_event_time && given == KafkaSourceOptions().max_outstanding ? kWithEventTime : given;
}

// The setting counts only the values of messages, and a ReadAhead counts all of their memory.
std::size_t most_bytes_ahead(const ConsumerSetup& setup) {
  return static_cast<std::size_t>(number_of(setup.configure(), "queued.max.messages.kbytes")) * 1024 * 4;
}

void do_not_wake(const Queue& queue) { rd_kafka_queue_io_event_enable(queue.get(), -1, nullptr, 0); }

}  // namespace

// ---- life ---------------------------------------------------------------------------------------

std::shared_ptr<Consumer> Consumer::join(std::shared_ptr<const ConsumerSetup> setup, ConsumerContext context) {
  std::shared_ptr<Consumer> consumer(new Consumer(std::move(setup), std::move(context)));
  consumer->watch_events();
  consumer->tick();
  return consumer;
}

Consumer::Consumer(std::shared_ptr<const ConsumerSetup> setup, ConsumerContext context)
    : setup_(std::move(setup)),
      context_(std::move(context)),
      brokers_(std::make_shared<Brokers>(setup_->call, setup_->options.brokers, setup_->options.reconnect,
                                         events_ready_, context_.health_probe)),
      read_ahead_(context_.table.exists() ? std::vector<std::shared_ptr<detail::Partitions>>()
                                          : detail::sources_in_step_with(*context_.node),
                  most_bytes_ahead(*setup_), *context_.loop,
                  [this](const PartitionKey& key, bool is_paused) { pause_fetching(key, is_paused); }),
      messages_wait_(messages_ready_->descriptor(context_.executor)),
      events_wait_(events_ready_->descriptor(context_.executor)) {
  const bool has_event_time = assigned_.is_wanted();
  offsets_->begin(most_outstanding(setup_->options, has_event_time), messages_ready_);
  const SharedClient lookups = make_lookup_client(*setup_);
  Conf conf = setup_->configure();
  const bool is_latest = setup_->reset_offset() == RD_KAFKA_OFFSET_END;
  // The finder knows where each partition starts, so librdkafka needs this setting only for an offset that is missing.
  if (is_latest && context_.positions) rd_kafka_conf_set(conf.get(), "auto.offset.reset", "earliest", nullptr, 0);
  if (has_event_time || context_.positions || is_latest)
    rd_kafka_conf_set(conf.get(), "enable.partition.eof", "true", nullptr, 0);
  // The broker removes a member that does not poll within max_poll_interval.
  tick_ = std::min<Duration>(setup_->options.commit_interval, setup_->max_poll_interval() / 3);
  brokers_->watch(conf.get());
  resets_->watch(conf, setup_->options.config, is_latest && !context_.positions);
  client_ = make_client(setup_->call, RD_KAFKA_CONSUMER, std::move(conf));
  rd_kafka_poll_set_consumer(client_);
  events_.reset(rd_kafka_queue_get_consumer(client_));
  messages_.reset(rd_kafka_queue_new(client_));
  wake_by(events_, *events_ready_);
  wake_by(messages_, *messages_ready_);
  if (context_.positions) context_.positions->set_brokers_are_away(false);
  if (is_member()) subscribe();
  start_lookups(lookups);
  context_.partitions->when_woken([ready = messages_ready_] { ready->notify(); });
  next_commit_ = context_.loop->now() + setup_->options.commit_interval;
}

void Consumer::start_lookups(const SharedClient& lookups) {
  const Positions* const positions = context_.positions.get();
  const Share& share = *context_.share;
  if (!is_member() || assigned_.is_wanted()) {
    const bool has_loaded_table = context_.table.exists() && !context_.node->throttle()->has_caught_up();
    PartitionFinder::Task task{.has_event_time = assigned_.is_wanted(),
                               .saved = positions != nullptr ? std::optional(positions->all()) : std::nullopt,
                               .shard = share.shard(),
                               .start_of_shards = positions != nullptr && positions->is_empty() ? share.start() : 0,
                               .is_read_by_all = share.is_read_by_all(),
                               .table = context_.table,
                               .table_time = has_loaded_table ? context_.table_state->current_at : 0};
    finder_ = std::make_unique<PartitionFinder>(client_, lookups, *setup_, std::move(task), events_ready_);
  }
  const bool must_be_alone = positions != nullptr && !context_.table.reads_all && !share.is_read_by_all();
  inspector_ = std::make_unique<Inspector>(
      lookups, *setup_, assigned_.is_wanted(),
      must_be_alone ? OtherCopies(positions->own_mark(), positions->lease()) : OtherCopies(), events_ready_, client_,
      context_.lag);
}

void Consumer::subscribe() {
  PartitionList topics(rd_kafka_topic_partition_list_new(static_cast<int>(setup_->topics.size())));
  for (const auto& topic : setup_->topics) {
    rd_kafka_topic_partition_list_add(topics.get(), topic.c_str(), RD_KAFKA_PARTITION_UA);
  }
  if (const auto failed = rd_kafka_subscribe(client_, topics.get())) {
    disconnect(context_.loop->now());
    throw error("cannot subscribe: " + text_of(failed));
  }
}

// Does not commit. If leave() was not called, the loop is being destroyed, and tokens are released for elements that
// were not processed.
Consumer::~Consumer() {
  if (client_ != nullptr) disconnect(context_.loop->now());
}

void Consumer::leave() {
  const auto deadline = context_.loop->now() + setup_->options.close_timeout;
  context_.loop->cancel(timer_);
  context_.loop->cancel(ends_timer_);
  assigned_.confirm({});
  events_wait_.close();
  messages_wait_.close();
  commit_and_wait(deadline);
  if (context_.positions) context_.positions->set_brokers_are_away(brokers_->away());
  disconnect(deadline);
}

void Consumer::disconnect(TimePoint deadline) {
  context_.partitions->when_woken(nullptr);
  do_not_wake(events_);
  do_not_wake(messages_);
  events_.reset();
  if (inspector_) inspector_->stop(Duration::zero());
  if (finder_ && finder_->stop(kFinderTimeout)) finder_.reset();
  // A member must leave its group even if the finder is busy.
  const bool closed = (!finder_ || is_member()) && close_before(deadline);
  if (inspector_ && inspector_->stop(kFinderTimeout)) inspector_.reset();
  messages_.reset();
  rd_kafka_t* const client = std::exchange(client_, nullptr);
  if (closed && !finder_ && !inspector_) return destroy_consumer(client);
  destroy_in_background(client, brokers_, resets_, std::move(finder_), std::move(inspector_));
}

// Leaves the group. Once this has begun, its events must be handled to the end, because otherwise rd_kafka_destroy()
// would never return. So it does not begin if there is no time left.
bool Consumer::close_before(TimePoint deadline) {
  if (context_.loop->now() >= deadline) return false;
  const Queue closing(rd_kafka_queue_new(client_));
  if (auto* refused = rd_kafka_consumer_close_queue(client_, closing.get())) {
    rd_kafka_error_destroy(refused);
    return false;
  }
  while (rd_kafka_consumer_closed(client_) == 0) {
    const int left = std::min(milliseconds_until(deadline, context_.loop->now()), 100);
    const Event event(rd_kafka_queue_poll(closing.get(), std::max(left, 1)));
    if (event && rd_kafka_event_type(event.get()) == RD_KAFKA_EVENT_REBALANCE) {
      rd_kafka_assign(client_, nullptr);
    }
    if (context_.loop->now() >= deadline + kLeaveTimeout) return false;
  }
  return true;
}

// ---- messages -----------------------------------------------------------------------------------

std::optional<Consumer::Taken> Consumer::take(bool is_for_batch) {
  for (;;) {
    if (failure_) std::rethrow_exception(failure_);
    if (context_.table.exists()) look_at_table();
    if (!offsets_->has_room()) {
      throw_if_undelivered();
      warn_of_held_messages();
      return std::nullopt;
    }
    if (may_lack_a_partition()) return std::nullopt;
    std::optional<Fetched> fetched = fetch();
    is_out_of_messages_ = !fetched;
    if (!fetched) was_out_of_messages_ = true;
    context_.lag->set_read_ahead(read_ahead_.size());
    if (!fetched) return std::nullopt;
    if (fetched->is_end) {
      reach_end(fetched->message);
      continue;
    }
    const PartitionKey key = fetched->key();
    Taken taken{std::move(fetched->message), {}};
    if (!track(key, taken)) continue;
    if (!context_.share->is_whole()) tell(context_.share->check_key(taken.message));
    taken.partition = assigned_.note_message(key, taken.message.offset, is_for_batch);
    return taken;
  }
}

std::optional<Fetched> Consumer::fetch() {
  constexpr int kMostInARow = 1024;  // then the other work of the loop gets its turn
  for (int i = 0; i < kMostInARow && !failure_; ++i) {
    if (auto released = read_ahead_.release(false)) return released;
    const Message message(rd_kafka_consume_queue(messages_.get(), 0));
    if (!message) return read_ahead_.release(true);
    if (auto fetched = accept(*message)) return fetched;
  }
  messages_ready_->notify();
  return std::nullopt;
}

std::optional<Fetched> Consumer::accept(const rd_kafka_message_t& message) {
  Fetched fetched;
  fetched.is_end = message.err == RD_KAFKA_RESP_ERR__PARTITION_EOF && message.rkt != nullptr;
  if (fetched.is_end) {
    fetched.message = {.topic = rd_kafka_topic_name(message.rkt),
                       .partition = message.partition,
                       .offset = message.offset,
                       .value = {}};
  } else if (message.err == RD_KAFKA_RESP_ERR_NO_ERROR) {
    fetched.message = message_of(message);
  } else {
    take_error(message);
    return std::nullopt;
  }
  if (returns_to_beginning(fetched.key(), message.offset, fetched.is_end)) return std::nullopt;
  return read_ahead_.pass(std::move(fetched));
}

void Consumer::pause_fetching(const PartitionKey& key, bool is_paused) {
  const PartitionList list = list_of(std::set{key}, RD_KAFKA_OFFSET_INVALID);
  is_paused ? rd_kafka_pause_partitions(client_, list.get()) : rd_kafka_resume_partitions(client_, list.get());
}

void Consumer::warn_of_held_messages() {
  if (!(context_.holds_whole_input || context_.table.exists()) || std::exchange(has_warned_of_room_, true)) return;
  tell(
      "it pauses, because max_outstanding messages are not committed. If they wait in a total or a table, or with "
      "any_order for "
      "the rest of "
      "the backlog, it never continues. Raise max_outstanding, or use persist()");
}

void Consumer::take_error(const rd_kafka_message_t& failed) {
  // Without an offset, this error means that the group has no commit.
  if (failed.err != RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET || failed.offset < 0 || failed.rkt == nullptr)
    return handle_error(failed.err, error_text_of(failed));
  fail(std::make_exception_ptr(
      error("stopping, because " + name_of({rd_kafka_topic_name(failed.rkt), failed.partition}) +
            " no longer has the offset " + std::to_string(failed.offset) +
            ", and auto_offset_reset is \"error\". Retention has deleted the message, or the topic was created again. "
            "To continue with the first message that is left, set that option to \"earliest\"")));
}

// With "latest", librdkafka also skips the messages that retention has left. Returns true if it has done so.
bool Consumer::returns_to_beginning(const PartitionKey& key, std::int64_t offset, bool is_end) {
  if (!resets_->has_jumped_to(key, offset, is_end)) {
    if (!is_end) returning_.erase(key);
    return false;
  }
  if (!is_end) returning_.insert(key);
  const PartitionList list = list_of(std::set{key}, RD_KAFKA_OFFSET_BEGINNING);
  const OwnedError refused(rd_kafka_seek_partitions(client_, list.get(), 0));
  return true;
}

void Consumer::reach_end(const KafkaMessage& end) {
  assigned_.note_end({end.topic, end.partition}, end.offset);
  is_table_due_ = true;
  PartitionPosition* const saved = context_.positions ? context_.positions->find(end.topic, end.partition) : nullptr;
  if (saved != nullptr && end.offset >= 0) saved->reached_end(end.offset);
}

// Returns false if the partition is not assigned, or if the stream has got the message already.
bool Consumer::track(const PartitionKey& key, Taken& taken) {
  const KafkaMessage& message = taken.message;
  const std::uint64_t checksum = checksum_of(message);
  if (context_.positions) {
    taken.saved = context_.positions->find(message.topic, message.partition);
    if (taken.saved == nullptr) return false;
    taken.saved->taken(message.offset);
  } else {
    const auto position = offsets_->with([&](OffsetTracker& tracker) {
      const bool is_repeated = tracker.is_repeated(message.topic, message.partition, message.offset, checksum);
      return is_repeated ? std::nullopt : tracker.add(message.topic, message.partition, message.offset, checksum);
    });
    if (!position) return false;
    taken.position = *position;
  }
  fingerprints_.note(key, {message.offset, checksum});
  return true;
}

// Nothing after such a message can be committed. So reading on would only make more results that are written twice.
void Consumer::throw_if_undelivered() const {
  const auto first = offsets_->undelivered();
  if (!first) return;
  const std::string text = "stopping, because the message at offset " + std::to_string(first->offset) + " of " +
                           first->topic + " [" + std::to_string(first->partition) +
                           "] could not be delivered. It is not committed: call start() or restart the program to "
                           "read it again";
  // Also a notice, because the errors of the elements may have used up the rate limit of the log. It comes
  // when the source has stopped, so that its receiver can call start().
  context_.loop->post([setup = setup_, text] { detail::notice(setup->options.reconnect, setup->call, text); });
  throw Unavailable(std::string(setup_->call) + ": " + text);
}

asio::awaitable<void> Consumer::ready() {
  // Nothing tells the source when elements in flight reach their event_time().
  constexpr Duration kBetweenLooks = std::chrono::milliseconds{20};
  if (read_ahead_.size() > 0 && context_.loop->now() >= next_turns_) {
    next_turns_ = context_.loop->now() + kBetweenLooks;
    context_.loop->call_at(next_turns_, [fd = messages_ready_] { fd->notify(); });
  }
  co_await messages_wait_.async_wait(asio::posix::stream_descriptor::wait_read, asio::use_awaitable);
  messages_ready_->clear();
}

asio::awaitable<std::vector<Consumer::Taken>> Consumer::take_batch() {
  assigned_.release_held();
  is_table_due_ = true;
  std::vector<Taken> batch;
  TimePoint deadline{};
  Loop::Timer alarm;
  while (batch.size() < setup_->options.max_batch) {
    if (auto taken = take(true)) {
      if (batch.empty()) {
        deadline = context_.loop->now() + setup_->options.poll_interval;
        alarm = context_.loop->call_at(deadline, [fd = messages_ready_] { fd->notify(); });
      }
      batch.push_back(std::move(*taken));
      continue;
    }
    const bool waits_for_itself = !batch.empty() && (!offsets_->has_room() || read_ahead_.size() > 0);
    if (waits_for_itself || (!batch.empty() && context_.loop->now() >= deadline)) break;
    co_await ready();
  }
  context_.loop->cancel(alarm);
  co_return batch;
}

Token Consumer::token(OffsetTracker::Position position) const {
  offsets_->hold(&position, 1);
  return Token::with_result([offsets = offsets_, position](bool done) { offsets->release(&position, 1, done); });
}

Token Consumer::token(std::vector<OffsetTracker::Position> positions) const {
  offsets_->hold(positions.data(), positions.size());
  return Token::with_result([offsets = offsets_, positions = std::move(positions)](bool done) {
    offsets->release(positions.data(), positions.size(), done);
  });
}

Token Consumer::token_of_row(PartitionPosition& partition, std::int64_t offset) const {
  if (context_.positions->is_persisted()) return {};
  return Token::with_result(
      [table = context_.table_state, wake = messages_ready_, key = &partition, offset](bool done) {
        if (done) return;
        const detail::MutexLock lock(table->mutex);
        std::int64_t& first = table->first_lost.try_emplace(key, offset).first->second;
        first = std::min(first, offset);
        table->lacks_a_row = true;
        wake->notify();
      });
}

// ---- events -------------------------------------------------------------------------------------

void Consumer::watch_events() {
  events_wait_.async_wait(asio::posix::stream_descriptor::wait_read,
                          [weak = weak_from_this()](const std::error_code& failed) {
                            const auto self = weak.lock();
                            if (failed || !self || self->client_ == nullptr) return;
                            self->events_ready_->clear();
                            self->serve();
                            if (self->client_ != nullptr) self->watch_events();
                          });
}

void Consumer::serve() {
  brokers_->look();
  for (const auto& text : resets_->take_notices(client_)) tell(text);
  while (const Event event{rd_kafka_queue_poll(events_.get(), 0)}) handle(event.get());
  if (finder_) take_from_finder();
  take_from_inspector();
  if (context_.positions) report_commit_problem();
  if (!assigned_.is_wanted()) return;
  tell_of_long_waits();
  is_table_due_ = true;
  if (context_.table.exists()) messages_ready_->notify();
}

void Consumer::handle(rd_kafka_event_t* event) {
  switch (rd_kafka_event_type(event)) {
    case RD_KAFKA_EVENT_REBALANCE:
      return rebalance(event);
    case RD_KAFKA_EVENT_OFFSET_COMMIT:
      committing_ = false;
      return confirm(event);
    case RD_KAFKA_EVENT_ERROR: {
      const std::string text = without_secrets(rd_kafka_event_error_string(event), setup_->options.config);
      if (rd_kafka_event_error_is_fatal(event) != 0) return fail(std::make_exception_ptr(error(text)));
      return handle_error(rd_kafka_event_error(event), text);
    }
    default:
      return;
  }
}

void Consumer::handle_error(rd_kafka_resp_err_t failed, const std::string& text) {
  if (failed == RD_KAFKA_RESP_ERR__PARTITION_EOF || brokers_->take(failed, text.c_str())) return;
  // The finder reports a topic that stays missing.
  if (is_of_a_missing_topic(failed) && has_had_partitions_ && (!is_member() || brokers_->may_be_starting()))
    return tell(text + "; trying again");
  report_error(failed, text);
}

void Consumer::report_error(rd_kafka_resp_err_t failed, const std::string& text) const {
  const bool refused = failed == RD_KAFKA_RESP_ERR__AUTHENTICATION ||
                       failed == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED ||
                       failed == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED;
  context_.report(refused ? std::make_exception_ptr(Unavailable(error(text).what()))
                          : std::make_exception_ptr(error(text)));
}

// take() throws the error in the coroutine of the source.
void Consumer::fail(std::exception_ptr error) {
  failure_ = std::move(error);
  messages_ready_->notify();
}

}  // namespace penstock::kafka
