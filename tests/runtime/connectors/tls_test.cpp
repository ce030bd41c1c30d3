// Tests TLS for the connectors of TCP, HTTP and WebSocket.
#include <cstdlib>
#include <filesystem>

#include "tests/runtime/connectors/tls_case.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::AllOf;
using ::testing::HasSubstr;

class TlsFiles : public TlsCase {};

TEST_F(TlsFiles, AFileThatCannotBeUsedIsNamedWithTheCause) {
  const auto other = authority.issue("other");
  const auto locked = authority.issue("locked", {.password = "password"});
  const std::string folder = std::filesystem::path(good.key).parent_path();
  const auto of_server = [](const TlsServerOptions& tls) { return error_of([&] { from_tcp(0, {.tls = tls}); }); };
  EXPECT_EQ(of_server({folder + "/none", good.key}),
            "from_tcp(): tls.certificate_file '" + folder + "/none' cannot be read: No such file or directory");
  EXPECT_THAT(of_server({good.certificate, folder}), AllOf(HasSubstr("tls.key_file"), HasSubstr("Is a directory")));
  EXPECT_EQ(
      of_server({good.certificate, other.key}),
      "from_tcp(): tls.key_file '" + other.key + "' does not match the certificate in '" + good.certificate + "'");
  EXPECT_THAT(of_server({good.key, good.key}), HasSubstr("has no valid certificate"));
  EXPECT_THAT(of_server({good.certificate, good.certificate}), HasSubstr("has no valid private key"));
  EXPECT_THAT(of_server(locked.server()), HasSubstr("is encrypted"));
  EXPECT_THAT(of_server({good.certificate, good.key, good.key}),
              AllOf(HasSubstr("tls.client_authority_file"), HasSubstr("has no valid certificate")));
  EXPECT_THAT(error_of([&] {
                to_tcp("localhost", 1, {.tls = trusting({good.certificate, other.key})});
              }),
              HasSubstr("does not match"));
  EXPECT_THAT(error_of([&] { to_websocket("wss://localhost", {.tls = {.authority_file = folder + "/none"}}); }),
              AllOf(HasSubstr("to_websocket(): tls.authority_file"), HasSubstr("cannot be read")));
}

TEST_F(TlsFiles, IncompleteOptionsNeverMeanPlainText) {
  EXPECT_THAT(error_of([&] { from_http_server(0, {.tls = {.key_file = good.key}}); }), HasSubstr("needs both"));
  EXPECT_THAT(error_of([&] { from_websocket(0, {.tls = {.client_authority_file = authority.file()}}); }),
              HasSubstr("needs both"));
  EXPECT_THAT(error_of([&] { from_tcp(0, {.tls = {.handshake_timeout = 0s}}); }), HasSubstr("handshake_timeout"));
  const auto of_client = [](const TlsClientOptions& tls) {
    return error_of([&] { to_tcp("localhost", 1, {.tls = tls}); });
  };
  EXPECT_THAT(of_client({.certificate_file = good.certificate}), HasSubstr("set both"));
  EXPECT_THAT(of_client({.authority_file = authority.file(), .skip_verification = true}), HasSubstr("only one"));
  EXPECT_THAT(of_client({.alpn = std::string(256, 'x')}), HasSubstr("tls.alpn"));
  EXPECT_THAT(of_client({.host_name = std::string(256, 'x')}), HasSubstr("255 bytes"));
  EXPECT_THAT(error_of([&] { to_websocket("ws://localhost", {.tls = trusting()}); }), HasSubstr("use wss://"));
}

TEST_F(TlsFiles, AServerTakesARenewedCertificateWithoutARestart) {
  auto server = run_tcp({.tls = authority.issue("server", {.last_day = -1}).server()});
  stream.pipe(to_tcp("127.0.0.1", server.port, {.reconnect = reconnect(), .tls = trusting()}));
  stream.emit("waits");
  EXPECT_THAT(notices->next(), HasSubstr("the certificate of the server or of its authority has expired"));
  EXPECT_THAT(logged->next(), AllOf(HasSubstr("the client says that"), HasSubstr("server.pem' has expired")));
  authority.issue("server");
  EXPECT_EQ(server.elements->next(), "waits");
}

TEST_F(TlsFiles, AServerKeepsItsCertificateIfTheNewFilesAreInvalid) {
  auto server = run_tcp({.tls = good.server()});
  std::filesystem::rename(authority.issue("other").key, good.key);
  stream.pipe(to_tcp("127.0.0.1", server.port, {.tls = trusting()}));
  stream.emit("arrives");
  EXPECT_EQ(server.elements->next(), "arrives");
  EXPECT_THAT(logged->values(), ElementsAre(AllOf(HasSubstr("does not match"), HasSubstr("previous files stay"))));
}

class TlsSinks : public TlsCase {
 protected:
  // Returns the notice of a sink that cannot connect.
  std::string notice_of_tcp(const std::string& host, std::uint16_t port, const TlsClientOptions& tls) {
    const Texts own = std::make_shared<Inbox<std::string>>();
    const auto note = [own](std::string_view text) { own->add(std::string(text)); };
    auto sink = stream.pipe(to_tcp(host, port, {.reconnect = {1h, 1h, note}, .tls = tls}));
    std::string text = own->next();
    sink.destroy();
    return text;
  }
};

TEST_F(TlsSinks, ToTcpWorksWithAnotherImplementationAndSendsOnlyHostNamesAsSni) {
  const std::vector<std::array<std::string, 4>> cases = {{"localhost", "TLSv1_3", "localhost", "TLSv1.3"},
                                                         {"127.0.0.1", "TLSv1_2", "None", "TLSv1.2"}};
  for (const auto& [host, version, sni, agreed] : cases) {
    auto server = python_server("receive_lines", "--version " + version);
    Stream<std::string> lines{LoopRef(thread)};
    lines.pipe(to_tcp(host, port_of(server), {.tls = trusting()}));
    for (const auto& number : numbers(0, 1000)) lines.emit(number);
    lines.close();
    EXPECT_EQ(server.line(), sni);
    EXPECT_EQ(server.line(), agreed);
    for (const auto& number : numbers(0, 1000)) ASSERT_EQ(server.line(), number);
    EXPECT_EQ(server.line(), "ended");
  }
}

TEST_F(TlsSinks, ToWebsocketWorksWithAnotherImplementationAndSendsItsToken) {
  auto server = python_server("receive_messages", "--trust " + authority.file());
  stream.pipe(
      to_websocket(wss(port_of(server)), {.tls = trusting(authority.issue("client")), .bearer_token = "t0k3n"}));
  for (const auto& number : numbers(0, 200)) stream.emit(number);
  stream.close();
  EXPECT_EQ(server.line(), "Bearer t0k3n");
  for (const auto& number : numbers(0, 200)) ASSERT_EQ(server.line(), number);
  EXPECT_EQ(server.line(), "closed with 1000");
}

TEST_F(TlsSinks, BothSidesNameAWrongAuthority) {
  const TestAuthority stranger;
  auto server = run_tcp({.tls = stranger.issue("server").server()});
  EXPECT_THAT(notice_of_tcp("127.0.0.1", server.port, trusting()),
              HasSubstr("the certificate of the server is not from an authority in '" + authority.file() + "'"));
  EXPECT_THAT(logged->next(), AllOf(HasSubstr("from_tcp(): closed the connection of 127.0.0.1:"),
                                    HasSubstr("the client does not trust the authority")));
  EXPECT_THAT(server.errors->values(), IsEmpty());
}

TEST_F(TlsSinks, WssVerifiesWithoutAnyOption) {
  auto server = run_websocket({.tls = good.server()});
  stream.pipe(to_websocket(wss(server.port), {.reconnect = reconnect()}));
  EXPECT_THAT(notices->next(), HasSubstr("is not from an authority that this system trusts"));
}

TEST_F(TlsSinks, TrustTheAuthoritiesOfTheSystemByDefault) {
  ::setenv("SSL_CERT_FILE", authority.file().c_str(), 1);
  auto server = run_tcp({.tls = good.server()});
  stream.pipe(to_tcp("127.0.0.1", server.port, {.tls = {.enabled = true}}));
  stream.emit("arrives");
  EXPECT_EQ(server.elements->next(), "arrives");
  ::unsetenv("SSL_CERT_FILE");
}

TEST_F(TlsSinks, VerifyHostNamesAndIpAddresses) {
  auto server = run_tcp({.tls = authority.issue("server", {.names = "DNS:collector.example"}).server()});
  for (const std::string host : {"localhost", "127.0.0.1"}) {
    EXPECT_THAT(notice_of_tcp(host, server.port, trusting()),
                HasSubstr("is not valid for the host name '" + host + "'"));
    EXPECT_THAT(logged->next(), HasSubstr("it may expect another host name"));
  }
  stream.pipe(to_tcp("127.0.0.1", server.port,
                     {.tls = {.authority_file = authority.file(), .host_name = "collector.example"}}));
  stream.emit("arrives");
  EXPECT_EQ(server.elements->next(), "arrives");
}

TEST_F(TlsSinks, NameTheSubjectAltNameIfAnAddressIsOnlyInTheCommonName) {
  auto server = run_tcp({.tls = authority.issue("127.0.0.1", {.names = "email:a@example.org"}).server()});
  EXPECT_THAT(notice_of_tcp("127.0.0.1", server.port, trusting()), HasSubstr("its subjectAltName lacks IP:127.0.0.1"));
}

TEST_F(TlsSinks, SkipVerificationAcceptsAnyCertificate) {
  auto server = run_tcp({.tls = authority.issue("server", {.names = "DNS:other.example", .last_day = -1}).server()});
  stream.pipe(to_tcp("127.0.0.1", server.port, {.tls = {.skip_verification = true}}));
  stream.emit("arrives");
  EXPECT_EQ(server.elements->next(), "arrives");
}

TEST_F(TlsSinks, RefuseVersionsBefore12) {
  auto server = python_server("receive_lines", "--version TLSv1_1 2> /dev/null");
  EXPECT_THAT(notice_of_tcp("127.0.0.1", port_of(server), trusting()), HasSubstr("versions of TLS"));
}

TEST_F(TlsSinks, BothSidesNameAServerWithoutTls) {
  auto lines = run_tcp({});
  auto messages = run_websocket({});
  auto requests = run_http({});
  for (const auto port : {lines.port, messages.port, requests.port}) {
    EXPECT_THAT(notice_of_tcp("127.0.0.1", port, trusting()), HasSubstr("the server does not use TLS on this port"));
    EXPECT_THAT(logged->next(), HasSubstr("the client uses TLS, but this source does not"));
  }
  lines.source.stop();
  lines.source.drain();
  EXPECT_THAT(lines.elements->values(), IsEmpty());
}

TEST_F(TlsSinks, SuspectPlainTextIfTheServerClosesOrStaysSilent) {
  asio::io_context io;
  tcp::acceptor acceptor(io, {asio::ip::address_v4::loopback(), 0});
  stream.pipe(to_tcp("127.0.0.1", acceptor.local_endpoint().port(), {.reconnect = reconnect(), .tls = trusting()}));
  acceptor.accept().close();
  EXPECT_THAT(notices->next(), HasSubstr("closed the connection during the TLS handshake; it may not use TLS"));
  EXPECT_THAT(notices->next(), HasSubstr("did not finish the TLS handshake in time; it may not use TLS"));
}

TEST_F(TlsSinks, BothSidesNameAClientWithoutTls) {
  auto messages = run_websocket({.tls = good.server()});
  auto sink = stream.pipe(to_websocket(ws(messages.port), {.reconnect = reconnect()}));
  EXPECT_THAT(notices->next(), HasSubstr("if the server needs TLS, use wss://"));
  sink.destroy();
  auto lines = run_tcp({.tls = good.server()});
  stream.pipe(to_tcp("127.0.0.1", lines.port, {.reconnect = reconnect()}));
  stream.emit("plain");
  EXPECT_THAT(next_with(notices, "to_tcp("), HasSubstr("the server needs TLS, but this sink sends plain text"));
  EXPECT_THAT(logged->next(), HasSubstr("the client sent plain text, but this source needs TLS"));
}

TEST_F(TlsSinks, BothSidesNameARefusedClientCertificate) {
  const TestAuthority stranger;
  auto server = run_tcp({.tls = demanding()});
  EXPECT_THAT(notice_of_tcp("127.0.0.1", server.port, trusting()), HasSubstr("the server demands a certificate"));
  EXPECT_THAT(logged->next(), HasSubstr("the client sent no certificate"));
  EXPECT_THAT(notice_of_tcp("127.0.0.1", server.port, trusting(stranger.issue("client"))),
              HasSubstr("the server does not trust the authority of the certificate in"));
  EXPECT_THAT(logged->next(), HasSubstr("the certificate of the client is not from an authority in"));
  auto messages = run_websocket({.tls = demanding()});
  stream.pipe(to_websocket(wss(messages.port), {.reconnect = reconnect(), .tls = trusting()}));
  EXPECT_THAT(notices->next(), HasSubstr("the server demands a certificate"));
}

// In TLS 1.3, the sink could write before it learns of the refusal.
TEST_F(TlsSinks, ToTcpLosesNothingWhileItsCertificateIsRefused) {
  auto server = run_tcp({.tls = demanding()});
  const auto expired = authority.issue("client", {.last_day = -1});
  stream.pipe(to_tcp("127.0.0.1", server.port, {.reconnect = reconnect(), .tls = trusting(expired)}));
  for (const auto& number : numbers(0, 10)) stream.emit(number);
  EXPECT_THAT(notices->next(), HasSubstr("client.pem' has expired"));
  for (const auto& line : logged->next(3))
    EXPECT_THAT(line, HasSubstr("of the client or of its authority has expired"));
  authority.issue("client");
  EXPECT_EQ(server.elements->next(10), numbers(0, 10));
}

TEST_F(TlsSinks, ToTcpSendsToAServerThatAcceptsItsCertificateWithoutATicket) {
  auto server = python_server("receive_lines", "--no-tickets --trust " + authority.file());
  stream.pipe(to_tcp("127.0.0.1", port_of(server), {.tls = trusting(authority.issue("client"))}));
  stream.emit("arrives");
  stream.close();
  for (const char* line : {"None", "TLSv1.3", "arrives", "ended"}) EXPECT_EQ(server.line(), line);
}

// If an element were done while its encrypted bytes were still in the sink, destroying the sink would lose it.
TEST_F(TlsSinks, ToTcpCountsOnlyElementsThatTheSystemHasAccepted) {
  const std::string line(100'000, 'x');
  auto server = run_tcp({.tls = good.server()});
  server.valve->shut();
  auto sink = stream.pipe(to_tcp("127.0.0.1", server.port, {.max_in_flight = 1, .tls = trusting()}));
  std::size_t done = 0;
  for (;; ++done) {  // until the buffers of the system are full
    const auto released = std::make_shared<std::promise<void>>();
    auto release = released->get_future();
    stream.emit(line, Token([released] { released->set_value(); }));
    if (done == 0) release.wait();
    if (release.wait_for(300ms) == std::future_status::timeout) break;
    ASSERT_LT(done, 300u) << "little more than the buffers of the system";
  }
  sink.destroy();
  server.valve->open();
  for (const auto& arrived : server.elements->next(done)) ASSERT_TRUE(arrived == line);
}

TEST_F(TlsSinks, ToTcpWaitsForASlowReceiverAndThenSendsEverything) {
  const auto text_of = [](int x) { return std::to_string(x) + std::string(500'000, '.'); };
  auto server = run_tcp({.tls = good.server()});
  server.valve->shut();
  stream.pipe(to_tcp("127.0.0.1", server.port, {.tls = trusting()}));
  for (int x = 0; x < 40; ++x) stream.emit(text_of(x));
  server.begun->next();
  server.valve->open();
  stream.close();
  for (int x = 0; x < 40; ++x) ASSERT_TRUE(server.elements->next() == text_of(x)) << x;
}

TEST_F(TlsSinks, ToWebsocketLosesNothingWhenConnectionsBreakInTheMiddleOfRecords) {
  constexpr int kNumbers = 300;
  const auto text_of = [](int x) { return std::to_string(x) + std::string(1000 + x * 37 % 2000, '.'); };
  auto server = run_websocket({.tls = good.server()});
  Relay relay(server.port, [](int connections) { return 100 + connections * 7919 % 60'000; });
  stream.pipe(to_websocket(wss(relay.port()), {.max_in_flight = 8, .reconnect = reconnect(), .tls = trusting()}));
  for (int x = 0; x < kNumbers; ++x) stream.emit(text_of(x));
  stream.drain();
  for (int next = 0; next < kNumbers;) {  // all smaller numbers have arrived in order
    const auto message = server.elements->next();
    const int number = std::stoi(message);
    ASSERT_LE(number, next) << "one was lost";
    ASSERT_EQ(message, text_of(number)) << "the message is incomplete";
    next = std::max(next, number + 1);
  }
  EXPECT_GE(relay.broken(), 10);
}

TEST_F(TlsSinks, ToWebsocketFailsOnlyAnElementThatIsTooLargeForTheServer) {
  auto server = run_websocket({.max_message_bytes = 1000, .tls = good.server()});
  stream.set_error_handler([errors = logged](std::exception_ptr error) { errors->add(what(error)); });
  stream.pipe(to_websocket(wss(server.port), {.reconnect = reconnect(), .tls = trusting()}));
  stream.emit(std::string(8 << 20, 'x'));
  stream.emit("after");
  EXPECT_EQ(server.elements->next(), "after");
  EXPECT_THAT(next_with(logged, "to_websocket()"), HasSubstr("close code 1009"));
}

class TlsSources : public TlsCase {};

TEST_F(TlsSources, FromTcpGetsTheWholeLinesOfAClientThatNeverReads) {
  auto server = run_tcp({.tls = good.server()});
  for (const std::string version : {"2", "3"}) {
    EXPECT_EQ(python_client("send_lines", server.port, "--version TLSv1_" + version).line(), "TLSv1." + version);
    EXPECT_TRUE(server.elements->next(3) == (std::vector<std::string>{"one", std::string(500'000, 'x'), "three"}));
  }
  server.source.stop();
  server.source.drain();
  EXPECT_THAT(server.elements->values(), IsEmpty());
  EXPECT_THAT(logged->values(), IsEmpty());
}

TEST_F(TlsSources, FromTcpDeliversTheLinesThatHaveArrivedAtStop) {
  auto server = run_tcp({.tls = good.server()});
  server.valve->shut();
  auto client = python_client("send_and_stay", server.port);
  ASSERT_EQ(client.line(), "sent");
  server.source.stop();
  EXPECT_EQ(client.line(), "ended");
  server.valve->open();
  server.source.drain();
  EXPECT_EQ(server.elements->values(), numbers(0, 100));
}

TEST_F(TlsSources, FromHttpServerAnswersAnotherImplementation) {
  auto server = run_http({.tls = demanding(), .bearer_token = "t0k3n"});
  const auto own = authority.issue("client");
  auto client = python_client("post", server.port, "--token t0k3n --own " + own.certificate + " " + own.key);
  EXPECT_EQ(client.line(), "200");
  EXPECT_EQ(client.line(), "200");
  EXPECT_EQ(server.elements->next().body, "small");
  EXPECT_EQ(server.elements->next().body.size(), 500'000u);
}

TEST_F(TlsSources, FromHttpServerTellsAPlainClientThatItNeedsTls) {
  auto server = run_http({.tls = good.server()});
  TcpClient client(server.port);
  client.send("POST / HTTP/1.1\r\nContent-Length: 0\r\n\r\n");
  EXPECT_THAT(client.answer(), AllOf(HasSubstr("HTTP/1.1 400"), ::testing::EndsWith("this port needs TLS\n")));
}

TEST_F(TlsSources, FromWebsocketServesAnotherImplementationAndSendsACloseFrameAtStop) {
  auto server = run_websocket({.tls = good.server(), .bearer_token = "t0k3n"});
  EXPECT_EQ(python_client("send_message", server.port).line(), "401 Bearer realm=\"penstock\"");
  auto client = python_client("send_message", server.port, "--token t0k3n");
  EXPECT_EQ(server.elements->next(), "here");
  server.source.stop();
  EXPECT_EQ(client.line(), "1001");
}

TEST_F(TlsSources, RefuseVersionsBefore12) {
  auto server = run_tcp({.tls = good.server()});
  EXPECT_EQ(python_client("send_lines", server.port, "--version TLSv1_1").line(), "TLSV1_ALERT_PROTOCOL_VERSION");
  EXPECT_THAT(logged->next(), HasSubstr("the client supports only versions of TLS that are too old"));
}

TEST_F(TlsSources, AHandshakeHoldsASlotOnlyUntilItsTimeout) {
  auto tls = good.server();
  tls.handshake_timeout = 300ms;
  auto server = run_tcp({.max_connections = 1, .tls = tls});
  TcpClient silent(server.port);
  stream.pipe(to_tcp("127.0.0.1", server.port, {.reconnect = reconnect(), .tls = trusting()}));
  stream.emit("arrives");
  EXPECT_EQ(server.elements->next(), "arrives");
  ASSERT_GE(logged->size(), 1u) << "the second client was served beside the first";
  EXPECT_THAT(logged->next(), HasSubstr("did not finish the TLS handshake within tls.handshake_timeout"));
  EXPECT_TRUE(silent.sees_the_end());
}

TEST_F(TlsSources, StopDoesNotWaitForAClientThatNeverShakesHands) {
  auto tls = good.server();
  tls.handshake_timeout = 1h;
  auto server = run_tcp({.tls = tls});
  TcpClient silent(server.port);
  server.source.stop();
  server.source.drain();
  EXPECT_TRUE(silent.sees_the_end());
}

TEST_F(TlsSources, LogTenRefusalsInAMinuteAndNoHealthChecks) {
  auto server = run_tcp({.tls = good.server()});
  for (int x = 0; x < 15; ++x) {
    TcpClient(server.port).close();
    TcpClient client(server.port);
    client.send("plain\n");
    ASSERT_TRUE(client.sees_the_end());
  }
  server.source.stop();
  server.source.drain();
  ASSERT_EQ(logged->size(), 10u);
  for (const auto& line : logged->values()) EXPECT_THAT(line, HasSubstr("the client sent plain text"));
  EXPECT_THAT(logged->values().back(), HasSubstr("further warnings in this minute are not logged"));
}

TEST_F(TlsSources, WithoutTlsTheyEmitBinaryDataThatOnlyResemblesIt) {
  auto server = run_tcp({});
  const std::string data(std::string_view("\x16\3\1\0\5\1\0\0\7\3\3", 11));
  TcpClient(server.port).send(data + "\n");
  EXPECT_EQ(server.elements->next(), data);
}

}  // namespace
}  // namespace penstock
