// Receives the messages of from_mqtt() with the option `durable`. It writes them to a journal on the disk before it
// acknowledges them to the broker, so that a crash loses none.
#include "runtime/connectors/mqtt/durable_subscriber.hpp"

#include <exception>
#include <functional>
#include <memory>
#include <utility>

#include "penstock/error.hpp"
#include "runtime/connectors/journal/durable_source.hpp"
#include "runtime/connectors/mqtt/connection.hpp"
#include "runtime/connectors/mqtt/subscription.hpp"

namespace penstock::mqtt {
namespace {

// Holds the state that a source keeps from one start() to the next.
struct DurableSession {
  Subscription subscription;
  Settings settings;
  // Reading pauses when a batch has this many messages, or this many bytes of payload.
  std::size_t max_waiting;
  std::size_t max_waiting_bytes;
};

// Moves the messages of one Connection into the journal, in batches. libmosquitto can only send all of its queued
// acknowledgements at once. So this class reads what has arrived, stops reading, stores that batch, and then
// acknowledges it. At most one batch is being stored at a time. Use it on the loop's thread.
class Batches final : public Events, public std::enable_shared_from_this<Batches> {
 public:
  Batches(Emitter<MqttMessage> out, connectors::Journal& journal, DurableSession& session)
      : out_(out), journal_(journal), session_(session), connection_(std::make_shared<Connection>(session.settings)) {}

  void open() {
    note_backlog();
    connection_->tell(weak_from_this());
    connection_->open(out_.loop());
  }
  // Stores and acknowledges the messages that have been read, and then closes the connection.
  void finish() {
    is_finishing_ = true;
    store();
    if (!is_storing_) close();
  }
  void close() { connection_->close(); }
  // Tells the stream whether the source is caught up, which needs a subscription and no waiting message.
  void note_backlog() const {
    out_.set_caught_up(connection_->connected() && session_.subscription.is_confirmed() && batch_.empty() &&
                       !is_storing_ && !journal_.has_backlog());
  }

 private:
  // The Connection calls the next five functions, which override those of Events.
  void connected(bool session_present) override {
    session_.subscription.connected(*connection_, session_present);
    note_backlog();
  }
  void subscribed(const std::vector<int>& granted) override {
    session_.subscription.subscribed(*connection_, granted);
    note_backlog();
  }
  void lost() override { note_backlog(); }
  void refused(const std::string& why) override { journal_.fail(std::make_exception_ptr(Unavailable(why))); }
  // The first message of a batch posts store(). So the batch gets all messages that are read before the loop runs that
  // call.
  void received(MqttMessage&& message) override {
    if (batch_.empty()) {
      out_.loop()->post([weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->store();
      });
    }
    bytes_ += message.payload.size();
    batch_.push_back(connectors::message_of(message));
    if (batch_.size() >= session_.max_waiting || bytes_ >= session_.max_waiting_bytes) connection_->pause();
    note_backlog();
  }

  // Stops reading, and passes the batch to the journal, which calls stored() when it is on the disk or has failed.
  void store() {
    if (batch_.empty() || is_storing_) return;
    connection_->pause();
    is_storing_ = true;
    bytes_ = 0;
    journal_.append(std::exchange(batch_, {}), [this](const std::exception_ptr& error) { stored(error); });
  }
  // Acknowledges the stored messages, and continues to read. If further messages have arrived meanwhile, it stores them
  // first, because the acknowledgement would cover them too.
  void stored(const std::exception_ptr& error) {
    is_storing_ = false;
    if (error) return close();            // the source stops, and the broker keeps the messages
    if (!batch_.empty()) return store();  // they came together with the answer to a reconnect
    connection_->acknowledge();
    if (is_finishing_) {
      close();
    } else {
      connection_->resume();
    }
  }

  const Emitter<MqttMessage> out_;
  connectors::Journal& journal_;
  DurableSession& session_;
  const std::shared_ptr<Connection> connection_;
  std::vector<std::string> batch_;
  std::size_t bytes_ = 0;
  bool is_storing_ = false;
  bool is_finishing_ = false;
};

// Serves as the Receiver of the journal from start() to stop(). It opens and closes the Batches, which are a separate
// object because the connection and the loop refer to them through weak pointers.
class DurableSubscriber final : public connectors::Receiver {
 public:
  explicit DurableSubscriber(std::shared_ptr<Batches> batches) : batches_(std::move(batches)) { batches_->open(); }
  ~DurableSubscriber() override { batches_->close(); }

  void finish(std::function<void()> done) override {
    batches_->finish();
    done();
  }
  void caught_up() override { batches_->note_backlog(); }

 private:
  const std::shared_ptr<Batches> batches_;
};

}  // namespace

Source<MqttMessage> make_durable_subscriber(std::vector<std::string> filters, const FromMqttOptions& options) {
  if (options.client_id.empty()) {
    throw Error(
        "from_mqtt(): the option durable needs a client_id, because otherwise the broker keeps no messages while the "
        "program is down. Set one that no other client uses");
  }
  if (options.qos != 1) {
    throw Error(
        "from_mqtt(): the option durable needs qos 1, but qos is " + std::to_string(options.qos) +
        (options.qos == 0 ? ", which has no acknowledgements" : ", which is acknowledged before it can be stored") +
        ". Use qos 1, and drop repeated messages with unique()");
  }
  const auto session = std::make_shared<DurableSession>(DurableSession{{std::move(filters), options},
                                                                       settings_of("from_mqtt()", options),
                                                                       options.max_waiting,
                                                                       options.max_waiting_bytes});
  // The connection then acknowledges messages only when Batches calls acknowledge().
  session->settings.holds_acknowledgements = true;
  return connectors::make_durable_source<MqttMessage>(
      "from_mqtt", options.loop, connectors::Journal::AfterFailure::kRetry,
      [session](Emitter<MqttMessage> out, connectors::Journal& journal) {
        return std::make_unique<DurableSubscriber>(std::make_shared<Batches>(out, journal, *session));
      },
      /*starts_behind=*/true, [session] { session->subscription.expect_session(); });
}

}  // namespace penstock::mqtt
