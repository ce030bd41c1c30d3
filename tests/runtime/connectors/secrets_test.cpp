// Tests bearer tokens, and that no message of a connector shows a password or a token.
#include "penstock/connectors/from_kafka.hpp"
#include "penstock/connectors/to_kafka.hpp"
#include "tests/runtime/connectors/mock_kafka.hpp"
#include "tests/runtime/connectors/mqtt_broker.hpp"
#include "tests/runtime/connectors/tls_case.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class BearerToken : public TlsCase {
 protected:
  static std::string request(const std::string& authorization,
                             const std::string& rest = "Content-Length: 2\r\n\r\nhi") {
    return "POST /in HTTP/1.1\r\n" + (authorization.empty() ? "" : "Authorization: " + authorization + "\r\n") + rest;
  }
  static std::string answer_to(std::uint16_t port, const std::string& text) {
    TcpClient client(port);
    client.send(text);
    return client.answer();
  }
};

TEST_F(BearerToken, HttpAcceptsOnlyTheWholeToken) {
  auto server = run_http({.bearer_token = "t0k3n"});
  for (const char* none : {"", "t0k3n", "Basic t0k3n", "Bearer", "Bearert0k3n"}) {
    EXPECT_THAT(answer_to(server.port, request(none)),
                AllOf(HasSubstr("HTTP/1.1 401"), HasSubstr("WWW-Authenticate: Bearer realm=\"penstock\"\r\n")));
  }
  for (const char* wrong : {"Bearer t0k3", "Bearer t0k3nn", "Bearer T0K3N"}) {
    EXPECT_THAT(answer_to(server.port, request(wrong)), AllOf(HasSubstr("HTTP/1.1 401"), HasSubstr("invalid_token")));
  }
  EXPECT_EQ(server.begun->size(), 0u);
  for (const char* right : {"Bearer t0k3n", "bearer  t0k3n"}) {
    EXPECT_THAT(answer_to(server.port, request(right)), HasSubstr("HTTP/1.1 200"));
    EXPECT_EQ(server.elements->next().body, "hi");
  }
}

TEST_F(BearerToken, HttpChecksItBeforeTheBodyAndBeforeAnythingElse) {
  auto server = run_http({.path = "/other", .max_body_bytes = 10, .bearer_token = "t0k3n"});
  for (const char* rest : {"Content-Length: 5\r\n\r\n", "Content-Length: 500\r\n\r\n",
                           "Expect: 100-continue\r\nContent-Length: 5\r\n\r\n"}) {
    TcpClient client(server.port);
    client.send(request("", rest));
    EXPECT_THAT(client.answer(), HasSubstr("HTTP/1.1 401")) << rest;
    EXPECT_TRUE(client.sees_the_end());
  }
}

TEST_F(BearerToken, HttpChecksEachRequestOfAConnection) {
  auto server = run_http({.bearer_token = "t0k3n"});
  TcpClient client(server.port);
  client.send(request("Bearer t0k3n") + request(""));
  EXPECT_THAT(client.answer(), HasSubstr("HTTP/1.1 200"));
  EXPECT_THAT(client.answer(), HasSubstr("HTTP/1.1 401"));
  EXPECT_EQ(server.elements->size(), 1u);
}

TEST_F(BearerToken, HttpRemovesAllLoginsByDefault) {
  auto server = run_http({});
  answer_to(server.port,
            request("Basic YTpi", "cookie: a=1\r\nCookie: b=2\r\nProxy-Authorization: c\r\nContent-Length: 0\r\n\r\n"));
  const HttpRequest element = server.elements->next();
  ASSERT_EQ(element.headers.size(), 1U);
  EXPECT_EQ(element.headers.front().first, "Content-Length");
}

TEST_F(BearerToken, HttpKeepsTheHeaderOnRequestUnlessItChecksIt) {
  auto checking = run_http({.bearer_token = "t0k3n", .keep_credentials = true});
  auto open = run_http({.keep_credentials = true});
  for (const auto port : {checking.port, open.port}) answer_to(port, request("Bearer t0k3n"));
  EXPECT_EQ(checking.elements->next().headers.front().first, "Content-Length");
  EXPECT_EQ(open.elements->next().headers.front().second, "Bearer t0k3n");
}

TEST_F(BearerToken, WebsocketAcceptsOnlyTheSinkWithTheToken) {
  auto server = run_websocket({.bearer_token = "t0k3n"});
  for (const auto& [token, hint] : {std::pair("", "set bearer_token"), std::pair("wrong", "check bearer_token")}) {
    auto sink = stream.pipe(to_websocket(ws(server.port), {.reconnect = reconnect(), .bearer_token = token}));
    stream.emit("refused");
    EXPECT_THAT(notices->next(), AllOf(HasSubstr("HTTP status 401"), HasSubstr(hint)));
    sink.destroy();
  }
  stream.pipe(to_websocket(ws(server.port), {.bearer_token = "t0k3n"}));
  stream.emit("accepted");
  EXPECT_EQ(server.elements->next(), "accepted");
}

class ConnectorSecrets : public TlsCase {
 protected:
  // The dashboard shows the same labels as describe().
  template <class T>
  void expect_no_secret(const Stream<T>& node) {
    EXPECT_THAT(node.describe(), Not(HasSubstr(secret)));
    for (const auto& texts : {logged, notices}) {
      for (const auto& text : texts->values()) EXPECT_THAT(text, Not(HasSubstr(secret)));
    }
  }
  void expect_refusal(const std::string& reason, const std::function<void()>& call) {
    EXPECT_THAT(error_of(call), AllOf(HasSubstr(reason), Not(HasSubstr(secret))));
  }
  // Waits for a notice or an error, and leaves it in `notices`.
  bool is_told(const std::string& part) {
    return notices->is([&](const std::deque<std::string>& texts) {
      return std::any_of(texts.begin(), texts.end(), [&](const auto& text) { return text.find(part) != text.npos; });
    });
  }
  auto note_error() const {
    return [all = notices](std::exception_ptr error) { all->add(what(error)); };
  }

  const std::string secret = "hunter2secret";
};

TEST_F(ConnectorSecrets, AnInvalidUriIsShownWithoutLoginPathAndQuery) {
  for (const std::string& uri :
       {"ws://ann:" + secret + "@localhost/", "wss://" + secret + "@localhost", "ws://ann:a/" + secret + "@localhost",
        "ws://ann:" + secret + "?@localhost", "http://localhost/" + secret, "localhost?to=ws://" + secret,
        "ws://localhost:none?mail=a@b&key=" + secret, "ann:" + secret + "@localhost", "ws://localhost:0#" + secret}) {
    expect_refusal("it must have the form", [&] { to_websocket(uri); });
  }
  expect_refusal("'ws://***@localhost:80' has a login",
                 [&] { to_websocket("ws://ann:" + secret + "@localhost:80/x"); });
}

TEST_F(ConnectorSecrets, InvalidOptionsAreRefusedWithoutTheirValue) {
  const std::string login = "ann:" + secret + "@localhost";
  expect_refusal("must not contain '@'", [&] { to_tcp(login, 1); });
  expect_refusal("must not contain '@'", [&] { to_mqtt({.host = "mqtt://" + login}); });
  expect_refusal("must not contain '@'", [&] { from_mqtt({"n"}, {.host = "localhost?key=" + secret}); });
  expect_refusal("must not contain '@'", [&] { to_kafka("t", {.brokers = login + ":1"}); });
  expect_refusal("must not contain '@'", [&] { from_kafka({"t"}, {.brokers = login + ":1", .group = "g"}); });
  expect_refusal("needs a username", [&] { to_mqtt({.password = secret}); });
  expect_refusal("bearer_token", [&] { to_websocket("ws://localhost", {.bearer_token = secret + "\r\nX: y"}); });
  expect_refusal("bearer_token", [&] { from_websocket(0, {.bearer_token = secret + "\n"}); });
  expect_refusal("bearer_token", [&] { from_http_server(0, {.bearer_token = "Bearer " + secret}); });
  expect_refusal("not its content", [&] {
    from_tcp(0, {.tls = {good.certificate, "-----BEGIN PRIVATE KEY\n" + secret}});
  });
}

TEST_F(ConnectorSecrets, ARefusedWebsocketShowsNeitherTokenNorPathNorQuery) {
  auto server = run_websocket({.bearer_token = secret + "1"});
  stream.pipe(to_websocket(ws(server.port) + "/" + secret + "?key=" + secret,
                           {.reconnect = reconnect(), .bearer_token = secret + "2"}));
  ASSERT_TRUE(is_told("to_websocket(" + ws(server.port) + "): "));
  expect_no_secret(stream);
  expect_no_secret(server.source);
}

TEST_F(ConnectorSecrets, TheReasonOfAWebsocketServerIsShownWithoutThem) {
  auto server = python_server("repeat_secrets");
  stream.pipe(to_websocket(wss(port_of(server)) + "/?v=1&key=" + secret + "1",
                           {.reconnect = reconnect(), .tls = trusting(), .bearer_token = secret + "2"}));
  EXPECT_THAT(notices->next(), HasSubstr("code 1008, 'Bearer *** for /?v=1&key=***'"));
}

TEST_F(ConnectorSecrets, AServerDoesNotLogThePlainTextThatItRefuses) {
  auto server = run_http({.tls = good.server(), .bearer_token = secret});
  TcpClient(server.port).send("POST /?key=" + secret + " HTTP/1.1\r\nAuthorization: Bearer " + secret + "\r\n\r\n");
  ASSERT_TRUE(logged->has(1));
  expect_no_secret(server.source);
}

TEST_F(ConnectorSecrets, MqttShowsNoPasswordWhenItIsRefusedOrDisconnected) {
  const TempFolder folder;
  folder.write("passwords", "");
  MqttBroker broker("allow_anonymous false\npassword_file " + (folder / "passwords").string() + "\n");
  stream.set_error_handler(note_error());
  stream.pipe(
      to_mqtt({.host = "127.0.0.1", .port = broker.port(), .topic = "n", .username = "ann", .password = secret}));
  stream.emit("refused");
  ASSERT_TRUE(is_told("refused: not authorised"));
  broker.stop();
  const auto source = from_mqtt({"n"}, {.host = "127.0.0.1",
                                        .port = broker.port(),
                                        .username = "ann",
                                        .password = secret,
                                        .reconnect = reconnect(),
                                        .loop = thread});
  source.sink([](const MqttMessage&) {});
  source.start();
  ASSERT_TRUE(is_told("from_mqtt(): no connection"));
  expect_no_secret(stream);
  expect_no_secret(source);
  source.close();
}

TEST_F(ConnectorSecrets, KafkaShowsNoPasswordOfAKeyThatItCannotRead) {
  const auto locked = authority.issue("locked", {.password = "another"});
  for (const auto& key :
       {std::pair<std::string, std::string>("ssl.key.location", locked.key), {"ssl.key.pem", secret}}) {
    const std::map<std::string, std::string> config = {{"security.protocol", "ssl"}, {"ssl.key.password", secret}, key};
    expect_refusal(key.first, [&] { to_kafka("t", {.brokers = "127.0.0.1:1", .config = config}); });
    expect_refusal(key.first, [&] { from_kafka({"t"}, {.brokers = "127.0.0.1:1", .group = "g", .config = config}); });
  }
}

TEST_F(ConnectorSecrets, KafkaShowsNoPasswordWhenALoginFails) {
  MockKafka kafka;
  NEEDS_MOCK_KAFKA();  // which refuses every login
  const std::map<std::string, std::string> scram = {{"security.protocol", "sasl_plaintext"},
                                                    {"sasl.mechanism", "SCRAM-SHA-256"},
                                                    {"sasl.username", "ann"},
                                                    {"sasl.password", secret}};
  // librdkafka quotes the part of this setting that it does not understand.
  const std::map<std::string, std::string> oauth = {{"security.protocol", "sasl_plaintext"},
                                                    {"sasl.mechanism", "OAUTHBEARER"},
                                                    {"enable.sasl.oauthbearer.unsecure.jwt", "true"},
                                                    {"sasl.oauthbearer.config", "principal=ann password=" + secret}};
  for (const auto& config : {scram, oauth}) {
    const std::string cause = config == oauth ? "beginning at: ***" : "SASL";
    const auto source = from_kafka(
        {"t"},
        {.brokers = kafka.addresses(), .group = "g", .config = config, .reconnect = reconnect(), .loop = thread});
    const Texts errors = std::make_shared<Inbox<std::string>>();
    source.set_error_handler([errors](std::exception_ptr error) { errors->add(what(error)); });
    source.sink([](const KafkaMessage&) {});
    source.start();
    EXPECT_THAT(next_with(errors, "from_kafka"), AllOf(HasSubstr(cause), Not(HasSubstr(secret))));
    expect_no_secret(source);
    source.destroy();
    Stream<std::string> values{LoopRef(thread)};
    values.set_error_handler([errors](std::exception_ptr error) { errors->add(what(error)); });
    auto sink = values.pipe(to_kafka("t", {.brokers = kafka.addresses(), .config = config, .reconnect = reconnect()}));
    values.emit("waits");
    EXPECT_THAT(next_with(errors, "the login was refused"), AllOf(HasSubstr(cause), Not(HasSubstr(secret))));
    expect_no_secret(values);
    sink.destroy();
  }
}

}  // namespace
}  // namespace penstock
