// Registry: its cache, its outages, its login, and its way to workers.
#include <penstock/penstock.hpp>
#include <vector>

#include "tests/runtime/connectors/certificates.hpp"
#include "tests/runtime/connectors/connector_support.hpp"
#include "tests/runtime/connectors/schemas/schema_case.hpp"
#include "tests/support/logged_problems.hpp"
#include "tests/support/reserved_port.hpp"

namespace penstock::schema_tests {
namespace {

struct Registries : SchemaCase {
  std::string read_with(const Registry& other) const {
    return outcome_of([&] { return std::to_string(parse_avro<long>(seven, other)); });
  }
  static auto is_outage(const std::string& part) {
    return AllOf(StartsWith("outage: "), HasSubstr(part), Not(HasSubstr("s3cret")));
  }

  const KafkaMessage seven = message_with(mock.add(R"("long")") + number(7));
};

TEST_F(Registries, AskOnceForEachSchema) {
  const int before = mock.control();
  EXPECT_EQ(read_with(registry), "7");
  EXPECT_EQ(parse_avro<int>(seven, Registry(registry)), 7);
  EXPECT_EQ(mock.control(R"({"status":503})"), before + 1);
  EXPECT_EQ(read_with(registry), "7");
}

TEST_F(Registries, KeepTheSchemasOfTwoServersApart) {
  const MockRegistry first;
  const MockRegistry second;
  const std::string id = first.add(R"("long")");
  ASSERT_EQ(second.add(R"("string")"), id);
  EXPECT_EQ(parse_avro<long>(message_with(id + number(1)), Registry(first.url())), 1);
  EXPECT_EQ(parse_avro<long>(message_with(id + text("2")), Registry(second.url())), 2);
}

TEST_F(Registries, DoNotRememberThatASchemaWasUnknown) {
  const MockRegistry fresh;
  const Registry client(fresh.url());
  const KafkaMessage early = message_with("\0\0\0\0\1"s + number(3));
  EXPECT_THROW(parse_avro<long>(early, client), RecordError);
  fresh.add(R"("long")");
  EXPECT_EQ(parse_avro<long>(early, client), 3);
}

TEST_F(Registries, TakeEachProblemOfTheServerForAnOutage) {
  for (const std::string status : {"301", "403", "404", "429", "500", "503"}) {
    mock.control(R"({"status":)" + status + "}");
    EXPECT_THAT(read_with(Registry(mock.url(), {.user = "ada", .password = "s3cret"})), is_outage(status));
  }
  mock.control(R"({"delay":3600})");
  EXPECT_THAT(read_with(Registry(mock.url(), {.timeout = 50ms})), is_outage("timed out"));
  mock.control();
  EXPECT_THAT(read_with(Registry(mock.url() + "/wrong/path")), is_outage("404"));
  const ReservedPort closed;
  EXPECT_THAT(read_with(Registry("http://ada:s3cret@127.0.0.1:" + std::to_string(closed.number()))),
              is_outage("has failed"));
}

TEST_F(Registries, LogInWithOptionsOrTheUrl) {
  mock.control(R"({"login":"ada:s3cret/@:"})");
  EXPECT_EQ(read_with(Registry(mock.url(), {.user = "ada", .password = "s3cret/@:"})), "7");
  EXPECT_EQ(read_with(Registry("http://ada:s3cret%2F%40%3A@" + mock.url().substr(7) + "/")), "7");
  EXPECT_THAT(read_with(Registry(mock.url(), {.user = "ada", .password = "s3cret"})), is_outage("user and password"));
}

TEST_F(Registries, RefuseAnInvalidUrlWithoutShowingIt) {
  for (const char* const url :
       {"", "file:///s3cret", "http://ada:s3cret/x@host", "http://a?key=s3cret", "http://a,http://b"})
    EXPECT_THAT([url] { Registry{url}; }, ::testing::ThrowsMessage<Error>(Not(HasSubstr("s3cret")))) << url;
  EXPECT_THROW(parse_avro<long>(seven, Registry()), Error);
}

TEST_F(Registries, VerifyTheCertificate) {
  const testing::TestAuthority authority;
  const testing::TestAuthority stranger;
  const auto files = authority.issue("registry");
  const MockRegistry secured({files.certificate, files.key});
  const KafkaMessage message = message_with(secured.add(R"("long")") + number(7));
  const auto read = [&](const TlsClientOptions& tls) {
    return outcome_of([&] { return to_json(parse_avro<long>(message, Registry(secured.url(), {.tls = tls}))); });
  };
  EXPECT_EQ(read({.authority_file = authority.file()}), "7");
  EXPECT_THAT(read({.authority_file = stranger.file()}), is_outage("authority_file"));
  EXPECT_THAT(read({}), is_outage("authority_file"));
}

TEST_F(Registries, RegisterOnlyASchemaThatTheSubjectLacks) {
  const std::string first = to_avro(1L, registry.subject("numbers"));
  mock.control(R"({"read_only":true})");
  EXPECT_EQ(to_avro(1L, Registry(mock.url()).subject("numbers")), first);
  EXPECT_THAT(outcome_of([&] { return to_avro(1.5, registry.subject("numbers")); }), is_outage("incompatible"));
}

TEST_F(Registries, ServeAJoinOfALocalTableWithOneFromWorkers) {
  const Client client = Client::local({.workers = 1, .dashboard = false});
  const auto same = [](long x) { return x; };
  const Stream<KafkaMessage> local;
  const Stream<KafkaMessage> remote;
  const auto right = local.map(parse_avro<long>, registry).on_error(ErrorPolicy::wait_out()).table(same);
  const auto left = remote.scatter(client).map(parse_avro<long>, registry).gather().table(same);
  const auto pairs = left.join(right, same).changes().sink_to_vector();
  remote.emit(seven);
  local.emit(seven);
  remote.drain();
  ASSERT_EQ(pairs.values().size(), 1U);
  EXPECT_EQ(pairs.values().front().row, std::pair(7L, 7L));
}

TEST_F(Registries, TravelToWorkerProcessesWhichWaitOutAnOutage) {
  const LoggedProblems log;
  const Client client = Client::local({.workers = 2, .dashboard = false});
  const Stream<KafkaMessage> in;
  const Stream<Failure> errors;
  const auto failures = errors.sink_to_vector();
  const auto values = in.scatter(client)
                          .map(parse_avro<long>, Registry(mock.url(), {.user = "ada", .password = "s3cret"}))
                          .gather()
                          .on_error(ErrorPolicy::wait_out(ErrorPolicy::dead_letter(errors), 20ms))
                          .sink_to_vector();
  const std::string down = R"({"status":503})";
  const int before = mock.control(down);
  for (long i = 0; i < 50; ++i) in.emit(message_with(seven.value.substr(0, 5) + (i == 9 ? "" : number(i))));
  ASSERT_TRUE(testing::eventually([&] { return mock.control(down) > before + 4; }));
  mock.control(R"({"login":"ada:s3cret"})");
  in.close();
  ASSERT_EQ(values.values().size(), 49U);
  EXPECT_TRUE(std::ranges::is_sorted(values.values()));
  EXPECT_EQ(failures.values().size(), 1U);
  EXPECT_THAT(log.text, AllOf(HasSubstr("503"), Not(HasSubstr("s3cret"))));
}

}  // namespace
}  // namespace penstock::schema_tests
