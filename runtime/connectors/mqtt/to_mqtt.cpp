#include <algorithm>
#include <deque>
#include <exception>
#include <map>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/sending_sink.hpp"
#include "penstock/error.hpp"
#include "runtime/connectors/mqtt/connection.hpp"

namespace penstock {
namespace mqtt {
namespace {

constexpr const char* kToMqtt = "to_mqtt()";
constexpr std::size_t kMostInFlight = 10'000;  // MQTT has 16 bits for the numbers of messages
// If one client has more unacknowledged messages than mosquitto's max_inflight_messages, which is 20 by default,
// mosquitto acknowledges messages of QoS 2 but loses them.
constexpr std::size_t kUnacknowledged = 20;

// A message. The payload is not copied, because the sink keeps it until `sent` was called.
struct Outgoing {
  std::string topic;
  std::string_view payload;
  int qos = 0;
  bool retained = false;
  absl::AnyInvocable<void(std::exception_ptr)> sent;
};

// Use it on the loop's thread; only the constructor and the destructor may run elsewhere.
class Publisher final : public Events {
 public:
  explicit Publisher(const ToMqttOptions& options) : connection_(std::make_shared<Connection>(settings(options))) {}

  static std::shared_ptr<Publisher> make(const ToMqttOptions& options) {
    auto made = std::make_shared<Publisher>(options);
    made->connection_->tell(made);
    return made;
  }

  static Settings settings(const ToMqttOptions& options) {
    Settings settings = settings_of(kToMqtt, options);
    settings.unacknowledged = static_cast<int>(std::min<std::size_t>(options.max_in_flight, kUnacknowledged));
    return settings;
  }

  void send(std::shared_ptr<Loop> loop, Outgoing outgoing) {
    check_publishable(kToMqtt, outgoing.topic, outgoing.payload.size());
    check_qos(kToMqtt, outgoing.qos);
    if (connection_->connected()) return publish(std::move(outgoing));
    waiting_.push_back(std::move(outgoing));
    connection_->open(std::move(loop));
  }

  // Disconnects when no message is in flight.
  void end() {
    ending_ = true;
    close_if_done();
  }
  void close() { connection_->close(); }

 private:
  void publish(Outgoing outgoing) {
    int number = 0;
    try {
      number = connection_->publish(outgoing.topic, outgoing.payload, outgoing.qos, outgoing.retained);
    } catch (...) {
      outgoing.sent(std::current_exception());
      return;
    }
    published_.insert_or_assign(number, std::move(outgoing));
  }

  void connected(bool) override {
    while (!waiting_.empty() && connection_->connected()) {
      Outgoing next = std::move(waiting_.front());
      waiting_.pop_front();
      publish(std::move(next));
    }
  }

  // libmosquitto resends messages of QoS 1 and 2, but drops those of QoS 0 that were not written.
  void lost() override {
    for (auto entry = published_.rbegin(); entry != published_.rend(); ++entry) {
      if (entry->second.qos == 0) waiting_.push_front(std::move(entry->second));
    }
    std::erase_if(published_, [](const auto& entry) { return !entry.second.sent; });
  }

  void refused(const std::string& why) override {
    const auto error = std::make_exception_ptr(Error(why));
    auto published = std::exchange(published_, {});
    auto waiting = std::exchange(waiting_, {});
    connection_->forget_published();
    for (auto& [number, outgoing] : published) outgoing.sent(error);
    for (auto& outgoing : waiting) outgoing.sent(error);
  }

  void published(int number) override {
    auto found = published_.extract(number);
    if (!found) return;
    found.mapped().sent(nullptr);
    close_if_done();
  }

  void close_if_done() {
    if (ending_ && published_.empty() && waiting_.empty()) connection_->close();
  }

  std::deque<Outgoing> waiting_;       // wait for a connection
  std::map<int, Outgoing> published_;  // unacknowledged messages by number
  bool ending_ = false;
  const std::shared_ptr<Connection> connection_;
};

template <class T>
class MqttSink : public detail::SendingSink<MqttSink<T>, T> {
  using Base = detail::SendingSink<MqttSink<T>, T>;

 public:
  MqttSink(detail::NodeContext context, std::shared_ptr<const ToMqttOptions> options)
      : Base(std::move(context), "to_mqtt", options->max_in_flight),
        options_(std::move(options)),
        publisher_(Publisher::make(*options_)) {}

  void start() override { this->need_loop(options_->loop); }

  void send(const T& value, typename Base::Sent sent) {
    Outgoing outgoing = outgoing_of(value);
    outgoing.sent = [sent = std::move(sent)](std::exception_ptr error) mutable { sent(std::move(error)); };
    publisher_->send(this->context().domain->shared_loop(), std::move(outgoing));
  }

  void end_now(detail::Delivery& delivery) override {
    Base::end_now(delivery);
    publisher_->end();
  }
  void dismantle() override {
    Base::dismantle();
    publisher_->close();
  }

 private:
  Outgoing outgoing_of(const std::string& value) const {
    return {options_->topic, value, options_->qos, options_->retained, nullptr};
  }
  Outgoing outgoing_of(const MqttMessage& message) const {
    return {message.topic.empty() ? options_->topic : message.topic, message.payload, message.qos, message.retained,
            nullptr};
  }

  const std::shared_ptr<const ToMqttOptions> options_;
  const std::shared_ptr<Publisher> publisher_;
};

}  // namespace
}  // namespace mqtt

ToMqtt::ToMqtt(ToMqttOptions options) {
  if (options.window) options.max_in_flight = *options.window;
  mqtt::check(mqtt::Publisher::settings(options));
  mqtt::check_qos(mqtt::kToMqtt, options.qos);
  if (options.max_in_flight.at_least(1, "to_mqtt(): max_in_flight") > mqtt::kMostInFlight) {
    throw Error("to_mqtt(): max_in_flight must be at most 10,000, but is " + std::to_string(options.max_in_flight));
  }
  if (!options.topic.empty()) mqtt::check_publishable(mqtt::kToMqtt, options.topic, 0);
  options_ = std::make_shared<const ToMqttOptions>(std::move(options));
}

Sink ToMqtt::operator()(const Stream<std::string>& stream) const {
  if (options_->topic.empty()) throw Error("to_mqtt(): a stream of strings needs a topic: set {.topic = ...}");
  return stream.attach_sink<mqtt::MqttSink<std::string>>(options_);
}

Sink ToMqtt::operator()(const Stream<MqttMessage>& stream) const {
  return stream.attach_sink<mqtt::MqttSink<MqttMessage>>(options_);
}

}  // namespace penstock
