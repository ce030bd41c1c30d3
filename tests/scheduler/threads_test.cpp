// Tests how clients with long or pinned tasks share the threads.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/support/matchers.hpp"
#include "tests/support/scheduler_runs.hpp"

namespace penstock::scheduler::testing {
namespace {

class SharedThreads : public SchedulerRunsTest {
 protected:
  SharedThreads() { add_client({ClientId{2}, "c2"}); }

  void submit_long_tasks() {
    for (int task = 0; task < 20; ++task) submit("long " + std::to_string(task), 1, {}, 2);
  }
  void submit_pinned(const std::string& input, std::uint64_t client) {
    handle(TaskSubmitted{ClientId{client}, ++last_id_, 1, absl::Cord(input), "", "w1", true});
  }
  // The first client submits tasks of 100 ms, and waits for all of them.
  void run_round(int tasks) {
    for (int task = 0; task < tasks; ++task) submit("short");
    while (threads_of(1) > 0) {
      advance(std::chrono::milliseconds(100));
      for (std::size_t left = threads_of(1); left > 0; --left)
        finish("short", absl::Cord("done"), std::chrono::milliseconds(100));
    }
  }
  std::size_t threads_of(std::uint64_t client) const {
    return static_cast<std::size_t>(std::ranges::count(runs_, ClientId{client}, &SendTask::client));
  }
};

TEST_F(SharedThreads, AClientKeepsItsThreadsBetweenItsRoundsButNotAfterTheLastOne) {
  handle(worker(1, 8));
  for (int round = 0; round < 15; ++round) run_round(8);
  submit_long_tasks();
  for (int round = 0; round < 50; ++round) run_round(8);
  EXPECT_EQ(threads_of(2), 4U);
  advance(std::chrono::seconds(2));
  EXPECT_EQ(threads_of(2), 8U);
}

TEST_F(SharedThreads, AClientKeepsOnlyAsManyThreadsAsItUses) {
  handle(worker(1, 8));
  run_round(1);
  submit_long_tasks();
  for (int round = 0; round < 50; ++round) run_round(1);
  EXPECT_GE(threads_of(2), 6U);
  EXPECT_LE(threads_of(2), 7U);
}

TEST_F(SharedThreads, APinnedTaskWaitsForItsTurn) {
  handle(worker(1));
  for (const std::string input : {"a", "b", "c"}) submit_pinned(input, 1);
  submit("other", 1, {}, 2);
  finish("a");
  EXPECT_THAT(running(), matchers::ElementsAre("other on w1"));
  finish("other");
  EXPECT_THAT(running(), matchers::ElementsAre("b on w1"));
}

TEST_F(SharedThreads, APinnedTaskPassesTheBacklogOfItsOwnClient) {
  handle(worker(1));
  for (const std::string input : {"a", "b", "c"}) submit(input);
  submit_pinned("pinned", 1);
  finish("a");
  EXPECT_THAT(running(), matchers::ElementsAre("pinned on w1"));
}

TEST_F(SharedThreads, ClientsThatNeedOneWorkerShareItsThreadsInALargeCluster) {
  handle(worker(1, 4));
  handle(worker(2, 100));
  for (int task = 0; task < 100; ++task) submit_pinned("short", 1);
  for (int task = 0; task < 20; ++task) submit_pinned("long", 2);
  for (int task = 0; task < 80; ++task) finish("short", absl::Cord("done"), std::chrono::milliseconds(100));
  EXPECT_EQ(threads_of(2), 2U);
}

TEST_F(SharedThreads, PinnedTasksOutlastACutButNotTheirWorker) {
  WorkerJoined joined = worker(1);
  joined.is_resumable = true;
  handle(joined);
  handle(worker(2));
  for (const std::string input : {"a", "b"}) submit_pinned(input, 1);
  handle(WorkerInterrupted{WorkerId{1}});
  submit_pinned("c", 1);
  finish("a");
  EXPECT_THAT(running(), matchers::ElementsAre("b on w1"));
  handle(WorkerLeaving{WorkerId{1}});
  EXPECT_EQ(std::get<Failure>(outcomes_.at(last_id_)).kind, FailureKind::kWorkerLost);
}

}  // namespace
}  // namespace penstock::scheduler::testing
