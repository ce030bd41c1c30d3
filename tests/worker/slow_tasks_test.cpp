#include <gtest/gtest.h>

#include <chrono>
#include <utility>
#include <vector>

#include "worker/core/core.hpp"

namespace penstock::worker {
namespace {

// A worker with one thread, whose tasks usually take 250 us. So a task is slow after 2 ms.
class SlowTasks : public ::testing::Test {
 protected:
  using Ms = std::chrono::milliseconds;

  SlowTasks() {
    handle(Connected{});
    handle(PlanArrived{PlanId{1}});
    handle(arrival(1));
    end_task();
  }

  static TaskArrived arrival(std::uint64_t id) {
    return {.task = TaskId{id}, .attempt = 1, .plan = PlanId{1}, .input = {}, .divisible = true, .movable = true};
  }
  std::vector<Action> handle(Event event) {
    std::vector<Action> out;
    core_.handle(std::move(event), now_, out);
    core_.check_invariants();
    return out;
  }
  std::vector<Action> end_task() { return handle(ThreadFinished{0, "", std::chrono::microseconds(250)}); }
  std::vector<Action> tick(std::size_t begun, std::size_t size) {
    now_ = core_.next_tick();
    handle(BatchObserved{0, begun, size});
    return handle(Tick{});
  }

  Core core_{{}};
  TimePoint now_;
};

TEST_F(SlowTasks, MakeTheWorkerReturnOnlyTasksThatOthersCanRun) {
  TaskArrived unmovable = arrival(3);
  unmovable.movable = false;
  handle(arrival(2));
  handle(unmovable);
  handle(arrival(4));
  EXPECT_TRUE(tick(1, 1).empty());
  EXPECT_EQ(std::get<SendReturned>(tick(1, 1).at(0)).task, TaskId{4});
  EXPECT_LT(now_, TimePoint(Ms(3)));
  EXPECT_EQ(core_.queued(), 1U);
  EXPECT_EQ(core_.next_tick(), TimePoint::max());
}

TEST_F(SlowTasks, DivideTheirBatchOnlyIfItMakesNoProgress) {
  handle(arrival(2));
  for (std::size_t begun = 1; begun <= 5; ++begun) EXPECT_TRUE(tick(begun, 10).empty());
  EXPECT_TRUE(std::holds_alternative<Divide>(tick(5, 10).at(0)));
  EXPECT_TRUE(tick(5, 1).empty());
  EXPECT_EQ(core_.next_tick(), TimePoint::max());
}

TEST_F(SlowTasks, AreLookedForLessOftenInLargeBatches) {
  tick(0, 0);
  const TimePoint begin = now_;
  for (const std::uint64_t id : {2, 3}) {
    TaskArrived batch = arrival(id);
    batch.inputs = 256;
    handle(batch);
  }
  EXPECT_EQ(core_.next_tick(), begin + Ms(7));
  EXPECT_TRUE(tick(9, 256).empty());
  EXPECT_EQ(std::get<SendReturned>(tick(9, 256).at(0)).task, TaskId{3});
  EXPECT_TRUE(std::holds_alternative<Divide>(tick(9, 256).at(0)));
  EXPECT_LT(now_, begin + Ms(22));
}

TEST_F(SlowTasks, CountAsAbandonedFromTheirCancellationToTheirEnd) {
  handle(arrival(2));
  handle(TasksCancelled{{TaskId{2}}});
  EXPECT_EQ(core_.abandoned_counts().run_slots, 1U);
  end_task();
  EXPECT_EQ(core_.abandoned_counts().run_slots, 0U);
}

TEST_F(SlowTasks, DoNotLetAQueuedTaskStartAfterItsDeadlineOnAnotherClock) {
  constexpr std::uint64_t kClock = 777'000'000'000;
  handle(SchedulerHeard{kClock});
  handle(arrival(2));
  now_ += Ms(8);
  handle(SchedulerHeard{kClock + 1});  // a message that was delayed
  for (const std::uint64_t ms : {9, 11}) {
    TaskArrived task = arrival(ms);
    task.deadline = kClock + ms * 1'000'000;
    handle(task);
  }
  now_ += Ms(2);
  const std::vector<Action> out = end_task();
  EXPECT_EQ(std::get<Failure>(std::get<SendDone>(out.at(1)).result).kind, FailureKind::kTimedOut);
  EXPECT_EQ(std::get<Execute>(out.at(2)).task, TaskId{11});
}

}  // namespace
}  // namespace penstock::worker
