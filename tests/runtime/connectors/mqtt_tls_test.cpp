// Tests TLS for from_mqtt() and to_mqtt() with a real broker.
#include <csignal>
#include <optional>
#include <set>

#include "tests/runtime/connectors/mqtt_broker.hpp"
#include "tests/runtime/connectors/tls_case.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::HasSubstr;

class MqttTls : public TlsCase {
 protected:
  // The broker has TLS on `port`. Its command-line clients use its other port.
  void start_broker(const CertificateFiles& files, const std::string& more = "") {
    port = reserved.number();
    broker.emplace("allow_anonymous true\nlistener " + std::to_string(port) + " 127.0.0.1\ncafile " + authority.file() +
                   "\ncertfile " + files.certificate + "\nkeyfile " + files.key + "\n" + more);
    ASSERT_TRUE(broker->logs(" running"));
  }
  ToMqttOptions sink_options(const TlsClientOptions& tls) const {
    return {.host = "localhost", .port = port, .topic = "n", .reconnect = reconnect(), .tls = tls};
  }
  FromMqttOptions source_options(const TlsClientOptions& tls) const {
    return {
        .host = "127.0.0.1", .port = port, .client_id = "meter", .reconnect = reconnect(), .loop = thread, .tls = tls};
  }
  // Returns the first notice of a source that cannot connect.
  std::string first_notice(FromMqttOptions options) {
    options.reconnect.first_pause = options.reconnect.longest_pause = 1h;
    const auto source = from_mqtt({"n"}, options);
    source.sink([](const MqttMessage&) {});
    source.start();
    std::string text = notices->next();
    source.close();
    return text;
  }
  Source<MqttMessage> subscribe(const FromMqttOptions& options) {
    auto source = from_mqtt({"n"}, options);
    source.sink([this](const MqttMessage& message) { return take(message.payload); });
    source.start();
    return source;
  }
  asio::awaitable<void> take(std::string payload) {
    payloads.add(std::move(payload));
    co_await valve.pass();
  }

  ReservedPort reserved;
  std::optional<MqttBroker> broker;
  std::uint16_t port = 0;
  Inbox<std::string> payloads;
  Valve valve{true};
};

TEST_F(MqttTls, MessagesOfAnySizePassWithClientCertificates) {
  start_broker(good, "require_certificate true\n");
  broker->keep("meter", "n");
  const auto tls = trusting(authority.issue("client"));
  const auto source = subscribe(source_options(tls));
  stream.pipe(to_mqtt(sink_options(tls)));
  auto expected = numbers(0, 300);
  expected.insert(expected.begin() + 100, std::string(8 << 20, 'x'));
  for (const auto& text : expected) stream.emit(text);
  stream.close();
  EXPECT_TRUE(payloads.next(expected.size()) == expected);
  source.close();
  EXPECT_THAT(notices->values(), IsEmpty());
}

TEST_F(MqttTls, TheHostNameIsSentAsSniAndAnIpAddressIsNot) {
  for (const auto& [host, sni] : {std::pair("localhost", "localhost"), std::pair("127.0.0.1", "None")}) {
    auto server = python_server("receive_lines", "2> /dev/null");
    auto options = source_options(trusting());
    options.host = host;
    options.port = port_of(server);
    const auto source = subscribe(options);
    EXPECT_EQ(server.line(), sni);
    EXPECT_EQ(server.line(), "TLSv1.3");
    source.close();
  }
}

TEST_F(MqttTls, ANoticeNamesAWrongAuthorityOrHostName) {
  start_broker(authority.issue("broker", {.names = "DNS:localhost"}));
  const TestAuthority stranger;
  EXPECT_THAT(first_notice(source_options({.authority_file = stranger.file()})),
              HasSubstr("the certificate of the server is not from an authority in"));
  EXPECT_THAT(first_notice(source_options({.enabled = true})),
              HasSubstr("not from an authority that this system trusts"));
  EXPECT_THAT(first_notice(source_options(trusting())), HasSubstr("is not valid for the host name '127.0.0.1'"));
  EXPECT_THAT(first_notice(source_options({.authority_file = authority.file(), .host_name = "other.example"})),
              HasSubstr("is not valid for the host name 'other.example'"));
  broker->keep("check", "n");
  stream.pipe(to_mqtt(sink_options(trusting())));
  stream.emit("by name");
  stream.close();
  EXPECT_THAT(broker->kept("check", "n", 1), ElementsAre("by name"));
}

TEST_F(MqttTls, OnlySkipVerificationAcceptsAnExpiredCertificate) {
  start_broker(authority.issue("broker", {.last_day = -1}));
  EXPECT_THAT(first_notice(source_options(trusting())), HasSubstr("has expired"));
  broker->keep("check", "n");
  stream.pipe(to_mqtt(sink_options({.skip_verification = true})));
  stream.emit("unverified");
  stream.close();
  EXPECT_THAT(broker->kept("check", "n", 1), ElementsAre("unverified"));
}

TEST_F(MqttTls, ANoticeNamesTlsAgainstPlainText) {
  start_broker(good);
  EXPECT_THAT(first_notice(source_options({})), HasSubstr("if it needs TLS on this port, set tls.enabled"));
  auto options = source_options(trusting());
  options.port = broker->port();
  EXPECT_THAT(first_notice(options), HasSubstr("not use TLS on this port"));
  broker->stop();
  EXPECT_THAT(first_notice(options), HasSubstr("Connection refused"));
  const SilentServer silent(options.port);
  options.connect_timeout = 300ms;
  EXPECT_THAT(first_notice(options), HasSubstr("did not finish the TLS handshake in time"));
}

TEST_F(MqttTls, TheProtocolOfAlpnIsOffered) {
  auto server = python_server("name_protocol");
  port = port_of(server);
  first_notice(source_options({.authority_file = authority.file(), .alpn = "x-amzn-mqtt-ca"}));
  EXPECT_EQ(server.line(), "x-amzn-mqtt-ca");
}

TEST_F(MqttTls, OnlyAPermanentHandlerOfSigpipeIsKept) {
  start_broker(good);
  const auto handler_after = [this](void (*handler)(int), int flags) {
    struct sigaction action = {};
    action.sa_handler = handler;
    action.sa_flags = flags;
    sigaction(SIGPIPE, &action, nullptr);
    first_notice(source_options({}));
    return std::signal(SIGPIPE, SIG_IGN);
  };
  void (*const own)(int) = [](int) {};
  EXPECT_EQ(handler_after(own, 0), own);
  EXPECT_EQ(handler_after(own, SA_RESETHAND), SIG_IGN);
  EXPECT_EQ(handler_after(SIG_DFL, 0), SIG_IGN);
}

TEST_F(MqttTls, InvalidFilesAreRefusedAtOnce) {
  EXPECT_THAT(error_of([&] { from_mqtt({"n"}, {.tls = {.authority_file = good.key + ".none"}}); }),
              HasSubstr("cannot be read"));
  EXPECT_THAT(error_of([&] {
                to_mqtt({.tls = trusting({good.certificate, authority.issue("other").key})});
              }),
              HasSubstr("does not match"));
}

TEST_F(MqttTls, ElementsWaitUntilARefusedCertificateIsRenewed) {
  start_broker(good, "require_certificate true\n");
  broker->keep("check", "n");
  auto options = sink_options(trusting(authority.issue("client", {.last_day = -1})));
  options.qos = 0;
  stream.pipe(to_mqtt(options));
  for (const auto& number : numbers(0, 10)) stream.emit(number);
  EXPECT_THAT(next_with(notices, "the server says"), HasSubstr("client.pem' has expired"));
  authority.issue("client");
  stream.close();
  EXPECT_EQ(broker->kept("check", "n", 10), numbers(0, 10));
}

TEST_F(MqttTls, TheSinkLosesNothingWhenConnectionsBreak) {
  start_broker(good);
  broker->keep("meter", "n");
  Relay relay(port, [](int connections) { return 100 + connections * 7919 % 60'000; });
  auto options = sink_options(trusting());
  options.port = relay.port();
  options.client_id = "sink";
  stream.pipe(to_mqtt(options));
  for (const auto& number : numbers(0, 200)) stream.emit(number + std::string(1000, '.'));
  stream.close();
  EXPECT_GE(relay.broken(), 3);
  const auto source = subscribe(source_options(trusting()));
  std::set<int> distinct;
  while (distinct.size() < 200) distinct.insert(std::stoi(payloads.next()));
  source.close();
}

// The source writes these two packets itself, without libmosquitto.
TEST_F(MqttTls, ASourceThatReadsNothingEncryptsItsPingsAndItsDisconnect) {
  start_broker(good);
  broker->keep("meter", "n", 2);
  broker->publish("n", numbers(0, 100), "-q 2");
  auto options = source_options(trusting());
  options.qos = 2;
  options.max_waiting = 1;
  options.keepalive = 5s;
  valve.shut();
  const auto source = subscribe(options);
  EXPECT_TRUE(broker->logs("Received PINGREQ from meter"));
  valve.open();
  EXPECT_EQ(payloads.next(100), numbers(0, 100));
  source.stop();
  source.drain();
  EXPECT_TRUE(broker->logs("Received UNSUBSCRIBE from meter"));
  EXPECT_TRUE(eventually([&] { return broker->times_logged("Received DISCONNECT from meter") == 2; }));  // with keep()
  EXPECT_THAT(notices->values(), IsEmpty());
}

}  // namespace
}  // namespace penstock
