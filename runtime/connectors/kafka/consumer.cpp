#include "runtime/connectors/kafka/consumer.hpp"

#include <algorithm>
#include <thread>

#include "penstock/detail/sources/coroutine_source.hpp"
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

// A window in event time holds its first message until later ones close it, so any limit could stop the stream forever.
// The source keeps nothing for the later messages, and nodes that store them have limits of their own.
std::size_t most_outstanding(const KafkaSourceOptions& options, bool has_event_time) {
  const std::size_t given = options.max_outstanding;
  return has_event_time && given == KafkaSourceOptions().max_outstanding ? SIZE_MAX : given;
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
  offsets_.restart(most_outstanding(setup_->options, has_event_time),
                   [ready = messages_ready_, alarm = context_.node->take_over_alarm()] {
                     ready->notify();
                     alarm();
                   });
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

// A source that only fills the tables of look_up() can neither count a row twice, nor miss one that a new reader would get.
bool Consumer::accepts(detail::Risk risk) const {
  return (context_.table.reads_all && !context_.table.is_strict) || detail::is_accepted(*context_.node, risk);
}

void Consumer::refuse(detail::Risk risk, const std::string& problem) {
  fail(std::make_exception_ptr(detail::wrong_result(risk, std::string(setup_->call) + ": " + problem)));
}

// Returns the end of a message about a partition that lacks messages which the source has read. Both cases look alike.
std::string Consumer::two_causes() const {
  return std::string(
             ". Either the partition has lost its last messages, as after an unclean leader election, or its topic was "
             "created again. In the first case, ") +
         (context_.positions
              ? "restart once with PENSTOCK_ACCEPT=lost_input, which skips what was written since the loss"
              : "set the offsets of the group to the place of the loss") +
         ". In the second case, it must be read from its beginning";
}

}  // namespace penstock::kafka
