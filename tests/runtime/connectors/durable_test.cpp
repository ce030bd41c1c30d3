// Tests the option durable of the network sources, with real sockets, a real broker and real kills.
#include <sys/resource.h>

#include <csignal>
#include <filesystem>
#include <memory>
#include <optional>
#include <sstream>

#include "penstock/connectors/from_http_server.hpp"
#include "penstock/connectors/from_websocket.hpp"
#include "penstock/connectors/to_websocket.hpp"
#include "tests/runtime/connectors/mqtt_broker.hpp"
#include "tests/runtime/connectors/net_support.hpp"
#include "tests/runtime/connectors/process.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using persist_tests::LoggedProblems;
using persist_tests::refusal_of;
using ::testing::HasSubstr;
using Bodies = std::vector<std::string>;

std::string request_with(const std::string& body) {
  return "POST / HTTP/1.1\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}

int post_to(std::uint16_t port, const std::string& body) {
  TcpClient client(port);
  client.send(request_with(body));
  return std::stoi(client.answer().substr(9, 3));
}

// No file of this process can grow while it exists.
class NoRoomOnDisk {
 public:
  NoRoomOnDisk() : handler_(std::signal(SIGXFSZ, SIG_IGN)) {
    ::getrlimit(RLIMIT_FSIZE, &before_);
    const rlimit none{0, before_.rlim_max};
    ::setrlimit(RLIMIT_FSIZE, &none);
  }
  ~NoRoomOnDisk() {
    ::setrlimit(RLIMIT_FSIZE, &before_);
    std::signal(SIGXFSZ, handler_);
  }

 private:
  void (*handler_)(int);
  rlimit before_{};
};

std::string text_in(const HttpRequest& request) { return request.body.substr(0, 10); }
std::string text_in(const MqttMessage& message) { return message.payload; }
std::string text_in(const std::string& message) { return message; }

// One run of a program. It takes no snapshot at its end, so the next run is like one after a crash.
template <class T>
struct Service {
  template <class Make>
  Service(const std::filesystem::path& path, Make make, PersistOptions options, const std::string& name)
      : source(make(thread->loop(), ports.note())) {
    source.named(name);
    source.set_error_handler([this](const std::exception_ptr& error) { errors.add(what(error)); });
    source.sink([this](const T& element) { return take(text_in(element)); });
    options.every = 1h;
    state.emplace(source.persist(path, options));
  }
  ~Service() {
    valve.open();
    stop();
  }
  asio::awaitable<void> take(std::string text) {
    co_await valve.pass();
    if (is_down) throw Unavailable("the database is down");
    seen.add(std::move(text));
  }
  void listen() {
    source.start();
    port = ports.next();
  }
  void stop() {
    source.stop();
    refusal_of([this] { source.drain(); });
  }

  Inbox<std::uint16_t> ports;
  Inbox<std::string> seen;
  Inbox<std::string> errors;
  Valve valve{true};
  std::atomic<bool> is_down = false;
  std::uint16_t port = 0;
  std::optional<LoopThread> thread{std::in_place};
  Source<T> source;
  std::optional<Persistence> state;
};

class DurableHttp : public ::testing::Test {
 protected:
  void restart(const PersistOptions& options = {}, const std::string& name = "in", bool durable = true) {
    run.reset();
    const auto make = [durable](const LoopRef& loop, auto on_listen) {
      return from_http_server(0, {.on_listen = on_listen, .loop = loop, .durable = durable});
    };
    run.emplace(job / "state.db", make, options, name);
    run->listen();
  }
  int post(const std::string& body) { return post_to(run->port, body); }
  void end_run() {
    run.reset();
    ASSERT_FALSE(std::filesystem::exists(job / "state.db-wal"));
  }
  // Leaves one confirmed message that no snapshot has.
  void crash_after(const std::string& body) {
    restart();
    ASSERT_EQ(post(body), 200);
    end_run();
  }
  std::uintmax_t bytes_in_journal() const {
    std::uintmax_t bytes = 0;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(job / "state.db-messages"))
      bytes += entry.is_regular_file() && entry.path().filename() != "head" ? entry.file_size() : 0;
    return bytes;
  }
  void SetUp() override { std::filesystem::create_directory(job); }

  TempFolder folder;
  std::filesystem::path job = folder / "job";
  LoggedProblems log;
  std::optional<Service<HttpRequest>> run;
};

TEST_F(DurableHttp, EmitsARequestAgainUntilASnapshotHasIt) {
  crash_after("a");
  restart();
  EXPECT_EQ(run->seen.next(), "a");
  EXPECT_GT(bytes_in_journal(), 0);
  run->state->save();
  EXPECT_EQ(bytes_in_journal(), 0);
  ASSERT_EQ(post("b"), 200);
  restart();
  EXPECT_EQ(run->seen.next(), "b");
  end_run();
  EXPECT_EQ(log.text, "");
}

TEST_F(DurableHttp, KeepsItsBacklogFromStopToStart) {
  restart();
  run->valve.shut();
  for (const char* const body : {"a", "b", "c"}) ASSERT_EQ(post(body), 200);
  run->source.stop();
  run->valve.open();
  run->source.drain();
  EXPECT_EQ(run->seen.values(), Bodies{"a"});
  run->listen();
  ASSERT_EQ(post("d"), 200);
  run->source.drain();
  EXPECT_EQ(run->seen.values(), (Bodies{"a", "b", "c", "d"}));
}

TEST_F(DurableHttp, LeavesItsBacklogToTheNextRunWhenItIsClosed) {
  restart();
  run->valve.shut();
  for (const char* const body : {"a", "b"}) ASSERT_EQ(post(body), 200);
  run->source.stop();
  run->valve.open();
  run->source.close();
  restart();
  EXPECT_EQ(run->seen.next(), "b");
}

TEST_F(DurableHttp, MakesClientsWaitWhileTheJournalIsFullAndAsksForSnapshots) {
  restart();
  run->valve.shut();
  const std::string large(std::size_t{1} << 20U, 'x');
  for (int i = 0; i < 64; ++i) ASSERT_EQ(post(large), 200);
  TcpClient client(run->port);
  client.send(request_with("last"));
  EXPECT_TRUE(stays([&] { return !client.has_answer(); }, 200ms));
  run->valve.open();
  EXPECT_THAT(client.answer(), HasSubstr("200 OK"));
  EXPECT_EQ(run->seen.next(65).back(), "last");
}

TEST_F(DurableHttp, ConfirmsNothingWhileTheDiskIsFull) {
  restart();
  ASSERT_EQ(post("a"), 200);
  {
    const NoRoomOnDisk full;
    EXPECT_EQ(post("b"), 503);
    EXPECT_EQ(post("c"), 503);
  }
  ASSERT_EQ(post("d"), 200);
  EXPECT_THAT(run->errors.next(), HasSubstr("cannot write to the journal"));
  EXPECT_EQ(run->errors.size(), 0);
  restart();
  EXPECT_EQ(run->seen.next(2), (Bodies{"a", "d"}));
}

TEST_F(DurableHttp, EmitsARequestAgainAfterAnOutage) {
  restart();
  run->is_down = true;
  ASSERT_EQ(post("a"), 200);
  EXPECT_THAT(run->errors.next(), HasSubstr("the database is down"));
  EXPECT_THROW(run->state->save(), Unavailable);
  restart();
  EXPECT_EQ(run->seen.next(), "a");
}

TEST_F(DurableHttp, FindsItsJournalInAMovedFolderAndUnderANewName) {
  crash_after("a");
  std::filesystem::rename(job, folder / "moved");
  job = folder / "moved";
  restart({.upgrades = {renamed("in", "orders")}}, "orders");
  EXPECT_EQ(run->seen.next(), "a");
}

TEST_F(DurableHttp, RefusesAMissingJournalUntilTheSourceIsForgotten) {
  crash_after("a");
  std::filesystem::remove_all(job / "state.db-messages");
  EXPECT_THAT(
      refusal_of([&] { restart(); }),
      ::testing::ContainsRegex("is missing. Put it back beside the state file, or start afresh.*drop its state"));
  restart({.forget = {"in"}});
  ASSERT_EQ(post("b"), 200);
  restart({.forget = {"in"}});
  EXPECT_EQ(run->seen.next(), "b");
}

TEST_F(DurableHttp, RefusesARemovedStateFileOnlyIfTheJournalHasMessages) {
  restart();
  end_run();
  std::filesystem::remove(job / "state.db");
  crash_after("a");
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(job / "state.db-messages"), {}), 1);
  std::filesystem::remove(job / "state.db");
  EXPECT_THAT(refusal_of([&] { restart(); }), HasSubstr("has confirmed messages, but the state file does not know it"));
}

TEST_F(DurableHttp, RefusesASavepointWhoseNextMessagesAreGone) {
  restart();
  run->state->copy_to(folder / "savepoint.db");
  ASSERT_EQ(post("a"), 200);
  run->seen.next();
  run->state->save();
  end_run();
  std::filesystem::rename(folder / "savepoint.db", job / "state.db");
  EXPECT_THAT(refusal_of([&] { restart(); }), HasSubstr("is newer than the snapshot"));
}

TEST_F(DurableHttp, DropsMessagesWithTheOptionOnlyIfTheSourceIsForgotten) {
  crash_after("a");
  EXPECT_THAT(refusal_of([&] { restart({}, "in", false); }), HasSubstr("no durable source has the name 'in'"));
  restart({.forget = {"in"}}, "in", false);
  end_run();
  EXPECT_THAT(log.text, HasSubstr("dropping the confirmed messages"));
  EXPECT_EQ(bytes_in_journal(), 0);
}

TEST_F(DurableHttp, IsQuietIfTheOptionIsFalseAndCanGetItLater) {
  restart({}, "in", false);
  ASSERT_EQ(post("a"), 200);
  run->state->save();
  crash_after("b");
  restart();
  EXPECT_EQ(run->seen.next(), "b");
  EXPECT_EQ(log.text, "");
}

TEST(DurableUnset, PersistRefusesEachSourceThatConfirmsMessages) {
  const TempFolder folder;
  const auto refusal = [&](const auto& source) {
    source.named("in").sink([](const auto&) {});
    return refusal_of([&] { source.persist(folder / "state.db"); });
  };
  for (const std::string& text :
       {refusal(from_http_server(0)), refusal(from_websocket(0)), refusal(from_mqtt({"n"}, {.client_id = "a"}))}) {
    EXPECT_THAT(text, HasSubstr("a crash would lose the messages that 'in' has confirmed"));
    EXPECT_THAT(text, HasSubstr("{.durable = true}. To accept the loss, set {.durable = false}"));
  }
  EXPECT_THAT(refusal(from_mqtt({"n"}, {.qos = 0})), ::testing::Not(HasSubstr("a crash")));
}

// durable_receiver has written the sample. It was killed after a snapshot with "first", and two further requests.
TEST_F(DurableHttp, ContinuesFromTheSampleOfFormat1) {
  std::filesystem::copy(SAMPLES "/journal_1", job, std::filesystem::copy_options::recursive);
  restart({.forget = {"seen", "out"}});
  EXPECT_EQ(run->seen.next(2), (Bodies{"second", "third"}));
}

TEST_F(DurableHttp, NeedsPersist) {
  const auto source = from_http_server(0, {.durable = true});
  source.sink([](const HttpRequest&) {});
  EXPECT_EQ(penstock::run(source), 1);
  EXPECT_THAT(log.text, HasSubstr("from_http_server(): the option durable needs persist()"));
}

TEST(DurableWebsocket, AnswersAPingOnlyWhenTheEarlierMessagesAreOnDisk) {
  const TempFolder folder;
  const auto make = [](const LoopRef& loop, auto on_listen) {
    return from_websocket(0, {.on_listen = on_listen, .loop = loop, .durable = true});
  };
  {
    Service<std::string> run(folder / "state.db", make, {}, "in");
    run.listen();
    run.valve.shut();
    TcpClient client(run.port);
    client.send(
        "GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n");
    EXPECT_THAT(client.answer(), HasSubstr("101"));
    const std::string no_mask(4, '\0');
    {
      const NoRoomOnDisk full;
      client.send("\x81\x81" + no_mask + "a" + "\x81\x81" + no_mask + "b" + "\x89\x80" + no_mask);
      EXPECT_THAT(run.errors.next(), HasSubstr("cannot write to the journal"));
      EXPECT_TRUE(stays([&] { return !client.has_answer(); }, 100ms));
    }
    EXPECT_TRUE(eventually([&] { return client.has_answer(); }));
    client.send("\x81\x81" + no_mask + "c" + "\x88\x80" + no_mask);
    run.source.stop();
    EXPECT_TRUE(client.sees_the_end());
  }
  Service<std::string> run(folder / "state.db", make, {}, "in");
  run.listen();
  EXPECT_EQ(run.seen.next(3), (Bodies{"a", "b", "c"}));
}

TEST(DurableMqtt, NeedsAClientIdAndQos1) {
  EXPECT_THAT(refusal_of([] { from_mqtt({"#"}, {.durable = true}); }), HasSubstr("needs a client_id"));
  for (const int qos : {0, 2}) {
    EXPECT_THAT(refusal_of([qos] { from_mqtt({"#"}, {.client_id = "a", .qos = qos, .durable = true}); }),
                HasSubstr("needs qos 1"));
  }
}

TEST(DurableMqtt, AcknowledgesOnlyWhatIsOnDisk) {
  const TempFolder folder;
  MqttBroker broker;
  broker.keep("alerts", "sensors/#");
  broker.publish("sensors/a", numbers(0, 50));
  const auto make = [&broker](const LoopRef& loop, auto /*on_listen*/) {
    return from_mqtt(
        {"sensors/#"},
        {.host = "127.0.0.1", .port = broker.port(), .client_id = "alerts", .loop = loop, .durable = true});
  };
  {
    Service<MqttMessage> run(folder / "state.db", make, {}, "in");
    const NoRoomOnDisk full;
    run.source.start();
    EXPECT_THAT(run.errors.next(), HasSubstr("cannot write to the journal"));
    run.stop();
    EXPECT_EQ(run.seen.size(), 0);
  }
  for (int attempt = 0; attempt < 2; ++attempt) {  // from the broker, and then from the journal
    Service<MqttMessage> run(folder / "state.db", make, {}, "in");
    run.source.start();
    EXPECT_EQ(run.seen.next(50), numbers(0, 50));
    if (attempt == 0) broker.kill();
  }
}

// Runs durable_receiver.
class DurableProgram : public ::testing::Test {
 protected:
  static constexpr int kRounds = 4;
  static constexpr int kEach = 150;

  Bodies lines_of(const std::string& name) const {
    const std::string text = persist_tests::content_of(folder / name);
    std::istringstream complete(text.substr(0, text.rfind('\n') + 1));
    Bodies lines;
    for (std::string line; std::getline(complete, line);) lines.push_back(line);
    return lines;
  }
  void start(const std::string& protocol) {
    const std::size_t before = lines_of("ports.txt").size();
    program.emplace(Bodies{DURABLE_RECEIVER, protocol, std::to_string(port), folder.string()});
    if (protocol == "mqtt") return;
    ASSERT_TRUE(eventually([&] { return lines_of("ports.txt").size() > before; }));
  }
  bool has_written(int count) const {
    return eventually([&] { return std::ssize(lines_of("out.txt")) >= count; });
  }
  void expect_all_after_ctrl_c() {
    EXPECT_TRUE(has_written(kRounds * kEach));
    EXPECT_EQ(program->end(SIGINT), 0);
    EXPECT_EQ(lines_of("out.txt"), numbers(0, kRounds * kEach));
  }

  TempFolder folder;
  ReservedPort reserved;
  std::uint16_t port = reserved.number();
  std::optional<Process> program;
};

TEST_F(DurableProgram, LosesNoAnsweredRequestWhenItIsKilled) {
  for (int round = 0; round < kRounds; ++round) {
    start("http");
    for (const std::string& body : numbers(round * kEach, (round + 1) * kEach)) ASSERT_EQ(post_to(port, body), 200);
    if (round + 1 < kRounds) program->end(round == 1 ? SIGTERM : SIGKILL);
  }
  expect_all_after_ctrl_c();
}

TEST_F(DurableProgram, LosesNoMqttMessageWhenItIsKilled) {
  MqttBroker broker;
  port = broker.port();
  broker.keep("alerts", "sensors/#");
  for (int round = 0; round < kRounds; ++round) {
    broker.publish("sensors/a", numbers(round * kEach, (round + 1) * kEach));
    start("mqtt");
    ASSERT_TRUE(has_written(round * kEach + 1));
    if (round + 1 < kRounds) program->end(SIGKILL);
  }
  expect_all_after_ctrl_c();
}

TEST_F(DurableProgram, LosesNoMessageOfToWebsocketWhenItIsKilled) {
  start("websocket");
  const LoggedProblems quiet;
  const Stream<std::string> out;
  out.pipe(to_websocket("ws://127.0.0.1:" + std::to_string(port),
                        {.reconnect = {.first_pause = 10ms, .longest_pause = 50ms}}));
  for (int round = 0; round < kRounds; ++round) {
    for (const std::string& message : numbers(round * kEach, (round + 1) * kEach)) out.emit(message);
    if (round + 1 == kRounds) break;
    program->end(SIGKILL);
    start("websocket");
  }
  out.close();
  expect_all_after_ctrl_c();
}

}  // namespace
}  // namespace penstock
