// Tests what tasks get and hold on a shared worker: its whole process after a death, its GPUs, and a way for their output.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "tests/support/matchers.hpp"
#include "tests/support/scheduler_runs.hpp"

namespace penstock::scheduler::testing {
namespace {

using penstock::matchers::ElementsAre;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class SharedWorker : public SchedulerRunsTest {
 protected:
  SharedWorker() {
    add_plan(kOneGpu, {{"gpu", 1000}});
    add_plan(kTwoGpus, {{"gpu", 2000}});
    add_plan(kHalfGpu, {{"gpu", 500}});
    handle(worker(1, 4, {"a", "b"}));
  }

  // The supervisor kills the process for its memory, and starts another one.
  void exceed_memory_limit() {
    WorkerExited report{"w1", -1, 9};
    report.reason = "it exceeded its memory limit";
    for (const SendTask& run : runs_) report.running.push_back(run.task);
    runs_.clear();
    handle(WorkerLeft{WorkerId{process_}});
    handle(report);
    WorkerJoined next = worker(++process_, 4);
    next.name = "w1";
    handle(next);
  }
  std::vector<std::string> gpus_in_use() const {
    std::vector<std::string> names;
    for (const SendTask& run : runs_) {
      for (const auto& [name, amount] : run.resources->units.at("gpu")) names.push_back(name);
    }
    return names;
  }

  static constexpr std::uint32_t kOneGpu = 2;
  static constexpr std::uint32_t kTwoGpus = 3;
  static constexpr std::uint32_t kHalfGpu = 4;
  std::uint64_t process_ = 1;
};

TEST_F(SharedWorker, RunsEachTaskAloneAfterADeathAndBlamesOnlyTheOneThatKillsItAgain) {
  const std::uint64_t small = submit("small");
  const std::uint64_t greedy = submit("greedy");
  exceed_memory_limit();
  submit("later");
  EXPECT_THAT(running(), ElementsAre("small on w2"));
  finish("small");
  EXPECT_THAT(running(), ElementsAre("greedy on w2"));
  exceed_memory_limit();
  exceed_memory_limit();
  EXPECT_TRUE(std::holds_alternative<absl::Cord>(outcomes_.at(small)));
  EXPECT_EQ(std::get<Failure>(outcomes_.at(greedy)).kind, FailureKind::kWorkerLost);
  EXPECT_THAT(running(), ElementsAre("later on w4"));
}

TEST_F(SharedWorker, GivesEachTaskItsOwnUnit) {
  for (const std::string input : {"1", "2", "3"}) submit(input, kOneGpu);
  EXPECT_THAT(gpus_in_use(), ElementsAre("a", "b"));
  finish("2");
  EXPECT_THAT(gpus_in_use(), ElementsAre("a", "b"));
}

TEST_F(SharedWorker, PutsFractionsOnOneUnitSoThatAWholeOneStaysFree) {
  submit("1", kHalfGpu);
  submit("2", kHalfGpu);
  submit("3", kOneGpu);
  EXPECT_THAT(gpus_in_use(), ElementsAre("a", "a", "b"));
}

TEST_F(SharedWorker, DoesNotMakeOneUnitOfTwoHalves) {
  for (const std::string input : {"1", "2", "3", "4"}) submit(input, kHalfGpu);
  finish("1");
  finish("3");
  submit("whole", kOneGpu);
  EXPECT_THAT(running(), ElementsAre("2 on w1", "4 on w1"));
}

TEST_F(SharedWorker, KeepsTheGpusOfACancelledTaskUntilItHasReturned) {
  const std::uint64_t first = submit("first", kTwoGpus);
  submit("second", kOneGpu);
  const SendTask run = take("first");
  handle(TaskCancelled{ClientId{1}, first});
  EXPECT_THAT(running(), IsEmpty());
  handle(TasksAbandoned{WorkerId{1}, 1, {{.function = "f3", .resources = *run.resources}}, 1});
  EXPECT_THAT(running(), IsEmpty());
  EXPECT_EQ(snapshot().running, 1U);
  EXPECT_TRUE(snapshot().workers.at(0).running.at(0).is_abandoned);
  handle(TasksAbandoned{WorkerId{1}, 0, {}, 1});
  EXPECT_THAT(running(), ElementsAre("second on w1"));
}

TEST_F(SharedWorker, KeepsTheGpuOfATaskFromBeforeAReconnect) {
  handle(WorkerLeft{WorkerId{1}});
  submit("1", kOneGpu);
  submit("2", kOneGpu);
  WorkerJoined again = worker(2, 4, {"a", "b"});
  again.abandoned = {.count = 1, .tasks = {{.resources = {{{"gpu", 1000}}, {{"gpu", {{"a", 1000}}}}}}}};
  handle(again);
  EXPECT_THAT(gpus_in_use(), ElementsAre("b"));
}

TEST_F(SharedWorker, LetsSmallTasksOvertakeALargeOneOnlyForAWhile) {
  submit("1", kOneGpu);
  submit("large", kTwoGpus);
  for (const std::string input : {"2", "3", "4"}) submit(input, kOneGpu);
  advance(seconds(2));
  finish("1");
  finish("2");
  EXPECT_THAT(running(), ElementsAre("3 on w1"));
  finish("3");
  EXPECT_THAT(running(), ElementsAre("large on w1"));
}

TEST_F(SharedWorker, StartsNoTaskOfAClientThatIsBehindWithItsResults) {
  add_client({ClientId{2}, "c2"});
  handle(ClientBacklog{ClientId{1}, true});
  submit("load");
  submit("other", 1, {}, 2);
  EXPECT_THAT(running(), ElementsAre("other on w1"));
  handle(ClientBacklog{ClientId{1}, false});
  EXPECT_THAT(running(), ElementsAre("other on w1", "load on w1"));
}

TEST_F(SharedWorker, SendsOutputOnlyToAClientThatWantsIt) {
  add_client({.client = ClientId{2}, .name = "c2", .shows_output = true});
  handle(TasksPrinted{WorkerId{1}, ClientId{1}, "secret\n"});
  handle(TasksPrinted{WorkerId{1}, ClientId{2}, "hello\n"});
  ASSERT_EQ(output_.size(), 1U);
  EXPECT_EQ(output_.front().client, ClientId{2});
  EXPECT_EQ(output_.front().worker + ": " + output_.front().lines, "w1: hello\n");
}

TEST_F(SharedWorker, CountsTheLinesThatExceedTheLimitOfAClient) {
  add_client({.client = ClientId{2}, .name = "c2", .shows_output = true});
  const std::string line = std::string(200'000, 'x') + "\n";
  for (int i = 0; i < 20; ++i) handle(TasksPrinted{WorkerId{1}, ClientId{2}, line});
  EXPECT_EQ(output_.size(), 5U);
  advance(seconds(1));
  EXPECT_EQ(output_.back().dropped, 15U);
}

}  // namespace
}  // namespace penstock::scheduler::testing
