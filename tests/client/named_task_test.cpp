// Tasks that are called by name.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <penstock/penstock.hpp>

#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using namespace std::chrono_literals;
using penstock::matchers::ElementsAre;
using testing::HasSubstr;

struct Quote {
  std::string symbol;
  double bid = 0, ask = 0;
};

double spread(const Quote& quote) { return quote.ask - quote.bid; }
std::string repeat(const std::string& text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) all += text;
  return all;
}
int answer() { return 42; }

PENSTOCK_TASK(spread)
PENSTOCK_TASK_AS("text.repeat", repeat)
PENSTOCK_TASK(answer)

struct NamedTasks : testing::Test {
  Client client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
};

TEST_F(NamedTasks, AreCalledWithTheirArguments) {
  EXPECT_EQ(client.submit(remote<std::string(std::string, int)>("text.repeat"), "ab", 3).get(), "ababab");
  EXPECT_EQ(client.submit(remote<double(Quote)>("spread"), Quote{"X", 1.5, 2}).get(), 0.5);
  EXPECT_EQ(client.submit(remote<int()>("answer")).get(), 42);
}

TEST_F(NamedTasks, TakeFutures) {
  const auto times = client.submit(remote<int()>("answer"));
  EXPECT_EQ(client.submit(remote<std::string(std::string, int)>("text.repeat"), "x", times).get(),
            std::string(42, 'x'));
}

TEST_F(NamedTasks, AreMapsOfAStreamAndFuseWithOthers) {
  Stream<Quote> source;
  auto out = source.scatter(client)
                 .map(remote<double(Quote)>("spread"))
                 .map([](double x) { return 10 * x; })
                 .gather()
                 .sink_to_vector();
  source.emit({"A", 1, 3});
  source.emit({"B", 2, 2.5});
  source.drain();
  EXPECT_THAT(out.values(), ElementsAre(20, 5));
}

TEST_F(NamedTasks, OfOtherTypesAreRefusedAndTheErrorNamesBothTypes) {
  EXPECT_THAT([&] { client.submit(remote<int(Quote)>("spread"), Quote{}).get(); },
              testing::ThrowsMessage<BadArguments>(HasSubstr("task 'spread' has a different signature on the workers: "
                                                             "caller ({s;f8;f8;},)->i4, worker ({s;f8;f8;},)->f8")));
}

TEST_F(NamedTasks, ThatTheWorkersLackOrHaveWithOtherTypesAreNotSkipped) {
  const std::string worker = client.list_workers().at(0).name;  // so the tasks fail without waiting for another one
  for (const char* name : {"missing", "spread"}) {
    Stream<Quote> source;
    source.scatter(client)
        .map(remote<int(Quote)>(name))
        .with({.worker = worker})
        .gather()
        .on_error(ErrorPolicy::skip());
    std::atomic<int> not_done{0};
    for (int i = 0; i < 50; ++i) source.emit({}, Token::with_result([&](bool done) { not_done += done ? 0 : 1; }));
    EXPECT_THROW(source.drain(), TaskError) << name;
    EXPECT_EQ(not_done, 50) << name;
  }
}

TEST_F(NamedTasks, NamesHaveALimitedLength) {
  EXPECT_THROW(remote<int()>(""), Error);
  EXPECT_THROW(remote<int()>(std::string(201, 'x')), Error);
}

}  // namespace
}  // namespace penstock
