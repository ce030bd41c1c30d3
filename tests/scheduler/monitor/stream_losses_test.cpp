// Streams that drop or fail many elements, or whose watermark is in the future.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "scheduler/dashboard/metrics.hpp"
#include "scheduler/dashboard/streams_json.hpp"
#include "scheduler/monitor/streams.hpp"

namespace penstock::scheduler {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::Not;

class StreamHealth : public ::testing::Test {
 protected:
  enum Id : std::uint64_t { kSource = 1, kScatter, kTask, kGather, kTime, kWindow, kSink };
  struct Rows {
    std::uint64_t good = 0, unparsed = 0, filtered = 0, thrown = 0, dropped = 0, taken_late = 0;
  };

  StreamHealth() {
    for (const char* kind : {"from_csv", "scatter", "filter", "gather", "event_time", "tumbling", "sink"}) {
      const std::uint64_t id = stream_.nodes.size() + 1;
      stream_.nodes.push_back({.id = id, .name = kind, .kind = kind, .role = id == 1 ? "source" : kind});
      if (id > 1) stream_.edges.push_back({id - 1, id});
    }
    node(kTask).on_workers = true;
    node(kTime).time = node(kWindow).time = TimeReport{.watermark = 0};
  }

  NodeReport& node(Id id) { return stream_.nodes[id - 1]; }
  TimeReport& time(Id id) { return *node(id).time; }

  // Sends so many reports, each with these further rows. Returns the words of the verdict.
  std::string run(int reports, Rows rows, Duration step = 1s) {
    const std::uint64_t timed = rows.good + rows.dropped + rows.taken_late;
    for (int i = 0; i < reports; ++i) {
      node(kSource).figures.failed += rows.unparsed;
      node(kScatter).figures.taken = node(kSource).figures.emitted += timed + rows.filtered + rows.thrown;
      node(kGather).figures.failed += rows.thrown;
      node(kWindow).figures.taken = node(kTime).figures.taken = node(kTime).figures.emitted =
          node(kGather).figures.emitted += timed;
      time(kWindow).late += rows.dropped + rows.taken_late;
      time(kWindow).dropped += rows.dropped;
      streams_.report(
          ClientId{1}, "shop", {stream_}, now_ += step, 4, [](std::uint64_t) { return NodeTasks{}; },
          [this](const StreamSnapshot& stream, bool) { told_ += stream.verdict.words + ";"; }, {.reporter = "a"});
    }
    return stream_.has_ended ? "" : all().streams.at(0).verdict.words;
  }
  nlohmann::json finish(Rows rows) {
    stream_.has_ended = true;
    run(1, rows);
    return overview()["ended"][0];
  }
  Snapshot all() const {
    Snapshot snapshot;
    snapshot.at = now_;
    streams_.fill(snapshot);
    return snapshot;
  }
  nlohmann::json overview() const { return nlohmann::json::parse(streams_json(all(), {}, "overview").value()); }
  std::string text() const { return all().streams.at(0).verdict.text; }
  // Empty if there is no such series.
  std::string metric(const std::string& name) const {
    const std::string lines = metrics_text(all(), {});
    const std::size_t line = lines.find("\npenstock_stream_" + name + "{");
    if (line == std::string::npos) return "";
    const std::size_t value = lines.find("} ", line) + 2;
    return lines.substr(value, lines.find('\n', value) - value);
  }

  GraphReport stream_{1, "orders", {}, {}};
  TimePoint now_;
  Streams streams_;
  std::string told_;
};

TEST_F(StreamHealth, AStreamThatGoesBadAfterAWeekIsRedUntilItRecovers) {
  run(7, {.good = 8'640'000}, 24h);
  EXPECT_EQ(run(70, {.good = 100}), "keeps up");
  EXPECT_EQ(run(20, {.dropped = 100}), "drops late elements");
  EXPECT_THAT(text(), HasSubstr("'tumbling' has dropped 2000 of 6000 elements as late"));
  EXPECT_EQ(overview()["streams"][0]["level"], "bad");
  EXPECT_EQ(metric("unhealthy"), "1");
  EXPECT_EQ(metric("dropped_total"), "2000");
  EXPECT_EQ(run(80, {.good = 100}), "keeps up");
  EXPECT_EQ(metric("unhealthy"), "0");
  EXPECT_EQ(told_, "drops late elements;keeps up;");
}

TEST_F(StreamHealth, ASlowStreamIsJudgedByItsLastElements) {
  run(200, {.good = 1}, 5min);
  EXPECT_EQ(run(12, {.dropped = 1}, 5min), "drops late elements");
  EXPECT_EQ(run(45, {.good = 1}, 5min), "keeps up");
}

TEST_F(StreamHealth, AnIdleStreamStaysUnhealthyForADay) {
  run(1, {.dropped = 1000});
  EXPECT_EQ(run(23, {}, 1h), "drops late elements");
  EXPECT_EQ(run(4, {}, 1h), "idle");
}

TEST_F(StreamHealth, AFewBadRowsAreNoAlarm) {
  run(1, {.unparsed = 1, .dropped = 2});
  EXPECT_EQ(run(5, {}), "idle");
  EXPECT_EQ(run(80, {.good = 90, .thrown = 10}), "keeps up");
  EXPECT_EQ(finish({})["needs_attention"], false);
}

TEST_F(StreamHealth, LateRowsThatTheProgramTakesAreNoLoss) { EXPECT_EQ(run(5, {.taken_late = 100}), "keeps up"); }

TEST_F(StreamHealth, ASourceThatCannotParseAnyRowIsNotIdle) {
  node(kSource).figures.errors = {{.text = "not a number"}};
  EXPECT_EQ(run(5, {.unparsed = 10}), "many elements fail");
  EXPECT_EQ(text(),
            "orders loses 100 % of its elements: 50 of 50 elements have failed in 'from_csv'. The last error was 'not "
            "a number'.");
}

TEST_F(StreamHealth, FinalErrorsOfTasksCountAgainstAllElementsOfTheWorkers) {
  node(kTask).figures.failed = 400;  // attempts
  EXPECT_EQ(run(5, {.good = 1, .filtered = 97, .thrown = 2}), "keeps up");
  EXPECT_EQ(run(5, {.thrown = 100}), "many elements fail");
  EXPECT_THAT(text(), HasSubstr("510 of 1000 elements have failed in the tasks before 'gather'"));
}

TEST_F(StreamHealth, ASinkThatFailsOnTheFewResultsOfAWindowCounts) {
  node(kWindow).figures.emitted = node(kSink).figures.taken = node(kSink).figures.failed = 5;
  EXPECT_EQ(run(5, {.good = 10'000}), "many elements fail");
}

TEST_F(StreamHealth, TheLossesOfConsecutiveNodesCombine) {
  EXPECT_EQ(run(5, {.good = 70, .unparsed = 10, .thrown = 10, .dropped = 10}), "drops late elements");
  EXPECT_THAT(text(), HasSubstr("loses 30 %"));
}

TEST_F(StreamHealth, TheLossesOfParallelBranchesDoNotCombine) {
  stream_.edges.back().from = kTime;
  node(kSink).figures.taken = 500;
  node(kSink).figures.failed = 75;
  EXPECT_EQ(run(5, {.good = 85, .dropped = 15}), "keeps up");
}

TEST_F(StreamHealth, TheLogTellsOfLossesOfAStreamThatIsHeldUpAlready) {
  time(kTime) = {.partition = "p0"};
  run(15, {.good = 1});
  run(15, {.thrown = 100});
  EXPECT_EQ(told_, "waits for p0;many elements fail;");
}

TEST_F(StreamHealth, AWatermarkFarAheadIsUnhealthyButATimeZoneOrTheEndIsNot) {
  for (const std::int64_t watermark : {std::chrono::nanoseconds(14h).count(), INT64_MAX}) {
    time(kTime).watermark = watermark;
    EXPECT_EQ(run(5, {.good = 1}), "keeps up");
  }
  time(kTime).watermark = std::chrono::nanoseconds(std::chrono::years(36)).count();
  EXPECT_EQ(run(5, {}), "watermark in the future");
  EXPECT_EQ(run(5, {.dropped = 100}), "watermark in the future");
  EXPECT_THAT(text(), HasSubstr("36 years ahead of the clock"));
  EXPECT_EQ(metric("unhealthy"), "1");
}

TEST_F(StreamHealth, NothingBlamesAWatermarkThatAwaitsTheBacklog) {
  stream_.nodes.push_back({.id = 8, .kind = "event_time"});
  stream_.nodes.back().time = {.watermark = std::chrono::nanoseconds(1h).count()};
  stream_.edges.push_back({8, kWindow});
  time(kTime) = {.watermark = 0, .partition = "p0", .ahead_ns = 600'000'000'000, .awaits_backlog = true};
  EXPECT_EQ(run(5, {.good = 1}), "keeps up");
  EXPECT_EQ(metric("watermark_behind_seconds"), "");
  time(kTime).awaits_backlog = false;
  EXPECT_EQ(run(5, {.good = 1}), "waits for p0");
  EXPECT_EQ(metric("watermark_behind_seconds"), "0");
}

TEST_F(StreamHealth, AShortJobThatDropsMostRowsNeedsAttentionUntilItsNextRun) {
  const nlohmann::json end = finish({.good = 14, .dropped = 86});
  EXPECT_EQ(end["state"], "finished");
  EXPECT_EQ(end["needs_attention"], true);
  EXPECT_THAT(end["text"].get<std::string>(),
              HasSubstr("has finished with incomplete results: 'tumbling' has dropped 86 of 100"));
  EXPECT_EQ(told_, "drops late elements;");
  EXPECT_EQ(metric("incomplete"), "1");
  EXPECT_EQ(metric("failed"), "");
  ++stream_.id;
  time(kWindow).dropped = 0;
  EXPECT_THAT(finish({})["text"].get<std::string>(), Not(HasSubstr("incomplete")));
  EXPECT_EQ(metric("incomplete"), "");
}

TEST_F(StreamHealth, AJobIsJudgedByItsWholeRun) {
  run(1, {.dropped = 100'000});
  EXPECT_EQ(run(80, {.good = 100}), "keeps up");
  EXPECT_EQ(finish({})["incomplete"], true);
}

}  // namespace
}  // namespace penstock::scheduler
