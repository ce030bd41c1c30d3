// The verdict of the dashboard about a stream.
#include "scheduler/monitor/diagnosis.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace penstock::scheduler {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using State = StreamVerdict::State;

// orders | check | scatter | score | gather | store
StreamSnapshot calm_stream() {
  StreamSnapshot stream;
  stream.name = "orders";
  stream.in = stream.gathered = 100;
  stream.in_flight = {.used = 10, .limit = 100, .running = 4, .threads = 4};
  const auto add = [&](std::string name, bool on_workers, bool after_gather) {
    StreamNode node;
    node.id = stream.nodes.size() + 1;
    node.name = std::move(name);
    node.on_workers = on_workers;
    node.after_gather = after_gather;
    node.busy = 0.1;
    stream.nodes.push_back(node);
  };
  add("check", false, false);
  add("score", true, false);
  add("store", false, true);
  return stream;
}

TEST(Diagnosis, AStreamKeepsUp) {
  const StreamVerdict verdict = diagnose(calm_stream());
  EXPECT_EQ(verdict.state, State::kKeepsUp);
  EXPECT_EQ(verdict.words, "keeps up");
  EXPECT_FALSE(verdict.is_held_up());
}

TEST(Diagnosis, EachVerdictNamesASlowPath) {
  StreamSnapshot stream = calm_stream();
  stream.nodes[2].slow_path = "'store' gets each element. Move it";
  EXPECT_EQ(diagnose(stream).words, "has a slow path");
  EXPECT_FALSE(diagnose(stream).is_held_up());
  stream.nodes[0].busy = 1;
  EXPECT_EQ(diagnose(stream).words, "waits for check");
  EXPECT_TRUE(diagnose(stream).text.ends_with(". It has a slow path: 'store' gets each element. Move it."));
}

TEST(Diagnosis, APartitionHoldsTheWatermarkBack) {
  StreamSnapshot stream = calm_stream();
  stream.nodes[0].kind = "event_time";
  stream.event_time = stream.nodes[0].time = {.watermark = 0, .partition = "t [1]", .ahead_ns = 5'000'000'000};
  EXPECT_EQ(diagnose(stream).state, State::kKeepsUp);
  stream.nodes[0].time->ahead_ns = 600'000'000'000;
  EXPECT_THAT(
      diagnose(stream).text,
      HasSubstr("waits for the partition 't [1]' of 'check', which holds the watermark back: it is 10 min behind"));
}

TEST(Diagnosis, AStreamIsIdle) {
  StreamSnapshot stream = calm_stream();
  stream.in = stream.gathered = 0;
  stream.in_flight.used = stream.in_flight.running = 0;
  EXPECT_EQ(diagnose(stream).state, State::kIdle);
}

TEST(Diagnosis, ASlowSinkFillsTheLimit) {
  StreamSnapshot stream = calm_stream();
  stream.in_flight = {.used = 100, .limit = 100, .running = 2, .ready = 98, .threads = 4};
  stream.nodes[2].busy = 0.97;
  const StreamVerdict verdict = diagnose(stream);
  EXPECT_EQ(verdict.words, "waits for store");
  EXPECT_EQ(verdict.node, 3u);
  EXPECT_THAT(verdict.text, HasSubstr("busy 97 % of the time"));
}

TEST(DiagnosisOfABlockedSink, ClaimsNoShareOfTheTime) {
  StreamSnapshot stream;
  stream.in_flight.threads = 1;
  stream.in_flight.limit = stream.in_flight.used = stream.in_flight.ready = 10;
  stream.nodes.emplace_back().name = "write";
  stream.nodes.back().after_gather = true;
  EXPECT_THAT(diagnose(stream).text, HasSubstr("'write' or another node after gather(). Look for a call that blocks"));
}

TEST(Diagnosis, AnotherStreamHasTheThread) {
  StreamSnapshot stream = calm_stream();
  stream.in_flight = {.used = 100, .limit = 100, .ready = 100, .threads = 4};
  const StreamVerdict verdict = diagnose(stream, {"write_db", "audit", 0.99});
  EXPECT_EQ(verdict.words, "waits for another stream");
  EXPECT_THAT(verdict.text, HasSubstr("'write_db' of the stream 'audit'"));
}

TEST(Diagnosis, TheOnlyElementInFlightHangs) {
  StreamSnapshot stream = calm_stream();
  stream.in = stream.gathered = 0;
  stream.in_flight = {.used = 1, .limit = 100, .running = 1, .threads = 4};
  stream.nodes[1].stuck = 4min;
  const StreamVerdict verdict = diagnose(stream);
  EXPECT_EQ(verdict.node, 2u);
  EXPECT_THAT(verdict.text, HasSubstr("orders is stalled: 'score' has been working on one element for 4 min"));
}

TEST(Diagnosis, AStreamFallsBehindLongBeforeItsLimitIsReached) {
  StreamSnapshot stream = calm_stream();
  stream.in_flight = {.used = 2000, .limit = 16'384, .waiting = 1996, .running = 4, .threads = 4};
  stream.oldest = 10s;
  EXPECT_EQ(diagnose(stream).words, "keeps up") << "the elements are in a delay()";
  stream.nodes[1].tasks = 2000;
  EXPECT_EQ(diagnose(stream).words, "waits for workers");
}

TEST(Diagnosis, ThereAreTooFewWorkers) {
  StreamSnapshot stream = calm_stream();
  stream.in_flight = {.used = 100, .limit = 100, .waiting = 96, .running = 4, .threads = 4};
  stream.nodes[1].busy = 3.9;
  const StreamVerdict verdict = diagnose(stream);
  EXPECT_EQ(verdict.words, "waits for workers");
  EXPECT_EQ(verdict.node, 2u);
}

TEST(Diagnosis, OneElementHoldsUpTheRest) {
  StreamSnapshot stream = calm_stream();
  stream.gathered = 0;
  stream.oldest = 4min;
  stream.in_flight = {.used = 50, .limit = 100, .running = 1, .held = 49, .threads = 4};
  stream.nodes[1].tasks = 1;
  const StreamVerdict verdict = diagnose(stream);
  EXPECT_EQ(verdict.state, State::kHeldForOrder);
  EXPECT_EQ(verdict.node, 2u);
  EXPECT_THAT(verdict.text, HasSubstr("waited 4 min for one element in 'score', which holds back 49 later results."));
}

TEST(Diagnosis, ThereAreNoWorkers) {
  StreamSnapshot stream = calm_stream();
  stream.in_flight.threads = 0;
  EXPECT_EQ(diagnose(stream).state, State::kNoWorkers);
}

TEST(Diagnosis, AStreamWithoutAFunctionIsNotStoppedWhileItsElementsFlow) {
  StreamSnapshot stream = calm_stream();
  stream.nodes[1].on_workers = false;
  stream.in_flight = {.used = 10, .limit = 100};
  EXPECT_EQ(diagnose(stream).state, State::kKeepsUp);
  stream.in_flight.used = 100;
  EXPECT_EQ(diagnose(stream).words, "waits for store");
  stream.gathered = 0;
  EXPECT_EQ(diagnose(stream).state, State::kNoWorkers);
}

TEST(Diagnosis, ALocalNodeIsAtItsLimit) {
  StreamSnapshot stream = calm_stream();
  stream.nodes[0].busy = 0.95;
  EXPECT_EQ(diagnose(stream).words, "waits for check");
}

TEST(Diagnosis, AStreamWithoutNodesIsIdle) { EXPECT_EQ(diagnose({}).state, State::kIdle); }

TEST(StuckTask, RunsMuchLongerThanUsual) {
  RunningSnapshot task;
  task.begin = TimePoint{1h};
  EXPECT_FALSE(is_stuck(task, TimePoint{2h})) << "nobody knows how long it takes";
  task.usual = 1s;
  EXPECT_FALSE(is_stuck(task, TimePoint{1h + 29s}));
  EXPECT_TRUE(is_stuck(task, TimePoint{1h + 31s}));
  task.usual = 1ms;
  EXPECT_FALSE(is_stuck(task, TimePoint{1h + 9s}));
  EXPECT_TRUE(is_stuck(task, TimePoint{1h + 11s}));
}

}  // namespace
}  // namespace penstock::scheduler
