// The lag that from_kafka() reports to the dashboard.
#include <cstdint>

#include "runtime/monitor/watch.hpp"
#include "tests/runtime/connectors/mock_kafka.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

struct KafkaLag : KafkaCase {
  KafkaLag() {
    kafka.create("t", 2);
    kafka.fill("t", 0, 10);
    kafka.fill("t", 1, 20);
  }
  Source<KafkaMessage> start(const KafkaSourceOptions& with) {
    auto source = from_kafka({"t"}, with);
    source.sink([this](const KafkaMessage&) { return valve.pass(); });
    source.start();
    return source;
  }
  static bool becomes(const Source<KafkaMessage>& source, std::uint64_t messages) {
    return eventually([&] {
      const auto lag = detail::report(*source.pin()->graph()).nodes.front().lag;
      return lag && lag->amount == messages && !lag->is_in_bytes;
    });
  }
  void finish(const Source<KafkaMessage>& source) {
    valve.open();
    EXPECT_TRUE(becomes(source, 0));
    source.stop();
    source.drain();
  }
};

TEST_F(KafkaLag, StartsAtTheCommitsAndGrowsWhileTheStreamIsBlocked) {
  kafka.commit("g", "t", 0, 4);
  const auto source = start(options());
  EXPECT_TRUE(becomes(source, 6 + 20 - 1)) << "one message waits in the sink";
  kafka.fill("t", 1, 100);
  EXPECT_TRUE(becomes(source, 125));
  finish(source);
}

TEST_F(KafkaLag, KeepsTheFigureOfAPartitionWithoutALeaderAndFollowsTheOthers) {
  NEEDS_MOCK_KAFKA();
  kafka.allow_missing_leaders();
  const auto source = start(options());
  EXPECT_TRUE(becomes(source, 29));
  kafka.remove_leader("t", 0);
  kafka.fill("t", 1, 100);
  EXPECT_TRUE(becomes(source, 129));
  valve.open();
  source.stop();
  source.drain();
  EXPECT_TRUE(eventually([&] { return !detail::report(*source.pin()->graph()).nodes.front().lag; }));
}

TEST_F(KafkaLag, LeavesOutTheMessagesThatLatestSkips) {
  KafkaSourceOptions latest = options();
  latest.auto_offset_reset = "latest";
  const auto source = start(latest);
  EXPECT_TRUE(becomes(source, 0));
  finish(source);
}

}  // namespace
}  // namespace penstock
