#include "tests/support/scheduler_core_fixture.hpp"

namespace penstock::scheduler::testing {
namespace {

using ::testing::Contains;

class Scaling : public SchedulerCoreTest {
 protected:
  Scaling() {
    have_client(1);
    have_plan(1, 1);
  }

  void submit_tasks(int count, std::uint32_t plan = 1) {
    for (int i = 0; i < count; ++i) {
      submit(1, ++last_task_, "", plan);
      taken();
    }
  }
  std::uint64_t wanted_after(Duration time) {
    advance(time);
    taken();
    return snapshot().workers_wanted;
  }
  std::vector<std::string> answer_to(Event event) {
    handle(std::move(event));
    return taken();
  }
  std::vector<std::string> heartbeat(std::uint64_t worker, std::uint64_t values = 0) {
    return answer_to(WorkerReported{.worker = WorkerId{worker}, .values = values});
  }

  std::uint64_t last_task_ = 10;
};

TEST_F(Scaling, WantsOneWorkerIfTasksWaitAndThereIsNone) {
  EXPECT_EQ(wanted_after(5s), 0u);
  submit_tasks(100);
  EXPECT_EQ(wanted_after(1100ms), 1u);
}

TEST_F(Scaling, WantsTwiceTheWorkersAfterASecondWithoutAFreeThread) {
  for (const int id : {1, 2, 3}) have_worker(id);
  submit_tasks(100);
  EXPECT_EQ(wanted_after(900ms), 3u);
  EXPECT_EQ(wanted_after(200ms), 6u);
  EXPECT_EQ(wanted_after(60s), 6u);
}

TEST_F(Scaling, AddsNoMoreWorkersThanTasksWait) {
  for (const int id : {1, 2, 3}) have_worker(id);
  submit_tasks(3);
  EXPECT_EQ(wanted_after(5s), 3u);
  submit_tasks(1);
  EXPECT_EQ(wanted_after(5s), 4u);
}

TEST_F(Scaling, WaitsForTheEffectOfANewWorker) {
  have_worker(1);
  submit_tasks(100);
  EXPECT_EQ(wanted_after(5s), 2u);
  have_worker(2);
  taken();
  EXPECT_EQ(wanted_after(900ms), 2u);
  EXPECT_EQ(wanted_after(200ms), 4u);
}

TEST_F(Scaling, CountsTasksThatWereSentInAdvance) {
  have_worker(1);
  measure(1, 1ms);
  submit_tasks(5);
  ASSERT_EQ(snapshot().waiting, 0u);
  EXPECT_EQ(wanted_after(2s), 2u);
}

TEST_F(Scaling, IgnoresPinnedTasks) {
  have_worker(1);
  for (std::uint64_t id = 1; id <= 5; ++id) answer_to(TaskSubmitted{ClientId{1}, id, 1, {}, "", "w1", true});
  EXPECT_EQ(wanted_after(5s), 1u);
}

TEST_F(Scaling, IgnoresTasksThatNoWorkerCanRun) {
  have_worker(1, {.modules = {"another app"}});
  submit_tasks(100);
  EXPECT_EQ(wanted_after(5s), 1u);
}

TEST_F(Scaling, IgnoresTasksThatTemporaryWorkersCannotRunEvenAfterTheyHaveLeft) {
  have_worker(1, {.resources = {{"gpu", 1000}}});
  have_worker(2, {.leave_when_idle = 60s});
  have_plan(1, 2, {.definition = "train", .resources = {{"gpu", 1000}}});
  submit_tasks(100, 2);
  EXPECT_EQ(wanted_after(5s), 1u);
  worker_left(2);
  taken();
  EXPECT_EQ(wanted_after(5s), 1u);
}

TEST_F(Scaling, RetiresOnlyIdleWorkersThatHaveAskedForIt) {
  have_worker(1);
  have_worker(2, {.leave_when_idle = 60s});
  advance(59s);
  EXPECT_THAT(heartbeat(2), IsEmpty());
  advance(1s);
  EXPECT_THAT(heartbeat(1), IsEmpty());
  EXPECT_THAT(heartbeat(2), Contains("retire w2"));
  EXPECT_THAT(heartbeat(2), IsEmpty());
}

TEST_F(Scaling, KeepsAWorkerWhileItHasATaskOrAValue) {
  have_worker(1, {.leave_when_idle = 10s});
  submit_tasks(1);
  advance(60s);
  EXPECT_THAT(heartbeat(1), IsEmpty());
  finish(1, task_id(0));
  taken();
  EXPECT_THAT(heartbeat(1), IsEmpty());
  advance(60s);
  EXPECT_THAT(heartbeat(1, 1), IsEmpty());
  advance(10s);
  EXPECT_THAT(heartbeat(1), Contains("retire w1"));
}

TEST_F(Scaling, StartsEachWantedWorkerOnlyOnceAmongSeveralLaunchers) {
  have_worker(1, {.launcher = "a"});
  have_worker(2, {.launcher = "b"});
  have_worker(3);
  submit_tasks(100);
  EXPECT_EQ(wanted_after(2s), 6u);
  EXPECT_THAT(answer_to(LauncherReported{"a", {"w1"}, true, 2}), ElementsAre("launch 2 +w1"));
  EXPECT_THAT(answer_to(LauncherReported{"b", {"w2"}, true, 9}), ElementsAre("launch 1 +w2"));
  EXPECT_THAT(answer_to(LauncherReported{"b", {"w2", "w4"}, true, 8}), ElementsAre("launch 0 +w2"));
}

TEST_F(Scaling, AsksOnlyTheLauncherWhoseWorkersCanRunTheTasks) {
  have_worker(1, {.modules = {"another app"}, .launcher = "a"});
  have_worker(2, {.launcher = "b"});
  submit_tasks(100);
  wanted_after(2s);
  EXPECT_THAT(answer_to(LauncherReported{"a", {"w1", "queued", "queued too"}, true, 9}), ElementsAre("launch 0 +w1"));
  EXPECT_THAT(answer_to(LauncherReported{"b", {"w2"}, true, 9}), ElementsAre("launch 1 +w2"));
}

TEST_F(Scaling, TriesALauncherWithoutWorkersForTasksThatNoWorkerCanRun) {
  have_worker(1, {.modules = {"another app"}});
  submit_tasks(100);
  wanted_after(2s);
  EXPECT_THAT(answer_to(LauncherReported{"a", {}, true, 9}), ElementsAre("launch 1"));
}

TEST_F(Scaling, RetiresTheWorkersThatTheirLauncherNoLongerLists) {
  have_worker(1, {.launcher = "a"});
  have_worker(2);
  EXPECT_THAT(answer_to(LauncherReported{"a"}), ElementsAre(HasSubstr("cluster"), "retire w1", "launch 0 +w1"));
  EXPECT_THAT(answer_to(LauncherReported{.name = "a", .at_once = true}),
              ElementsAre("retire w1 at once", "launch 0 +w1"));
  EXPECT_THAT(answer_to(LauncherReported{""}), ElementsAre("launch 0"));
}

TEST_F(Scaling, TellsALauncherWhichWorkersAClientHasRetired) {
  answer_to(LauncherReported{"a", {"w1"}});
  have_worker(1, {.launcher = "a"});
  answer_to(WorkersRetired{ClientId{1}, 1, {"w1"}});
  worker_left(1);
  EXPECT_THAT(answer_to(LauncherReported{"a"}), ElementsAre("launch 0 -w1"));
}

TEST_F(Scaling, RetiresTheWorkersOfASilentLauncher) {
  have_worker(1, {.launcher = "a"});
  advance(20s);
  answer_to(LauncherReported{"a", {"w1"}});
  advance(30s);
  EXPECT_THAT(taken(), IsEmpty());
  advance(1s);
  EXPECT_THAT(taken(), Contains("retire w1"));
  advance(5min);
  EXPECT_THAT(taken(), Contains("retire w1 at once"));
}

}  // namespace
}  // namespace penstock::scheduler::testing
