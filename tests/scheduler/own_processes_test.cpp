// The scheduler's decisions about the processes that clients have for themselves. tests/sim/own_processes_test.cpp draws
// whole clusters with them.
#include <string>
#include <tuple>

#include "tests/support/scheduler_core_fixture.hpp"

namespace penstock::scheduler::testing {
namespace {

using ::testing::Contains;

class OwnProcessesTest : public SchedulerCoreTest {
 protected:
  static std::string key_of(char letter) {
    return std::string(32, letter);
  }  // NOLINT(modernize-return-braced-init-list)

  // Client 1 has a tenant, and plan 1 of that tenant. Worker 1 has two threads and a supervisor.
  void have_tenant_and_parent(std::uint32_t threads_per_process = 0) {
    have_client(1);
    have_tenant(1, 1, 'a', threads_per_process);
    have_worker(1, {.threads = 2, .supervised = true, .starts_processes = true});
    EXPECT_THAT(taken(), ElementsAre("processes w1"));
  }
  void have_tenant(std::uint64_t client, std::uint32_t plan, char letter, std::uint32_t threads_per_process = 0) {
    handle(TenantDefined{ClientId{client}, key_of(letter), threads_per_process, "settings"});
    have_plan(client, plan, {.tenant = key_of(letter)});
  }
  void have_process(std::uint64_t id, char letter, std::uint32_t threads, int number = 1) {
    have_worker(id, {.threads = threads,
                     .name = "w1+" + std::string(8, letter) + "-" + std::to_string(number),
                     .parent = "w1",
                     .tenant = key_of(letter)});
  }
  void submit_pinned(std::uint64_t client, std::uint64_t id, const std::string& worker) {
    handle(TaskSubmitted{ClientId{client}, id, 1, absl::Cord("x"), "", worker, true});
  }
};

TEST_F(OwnProcessesTest, StartWhenATaskNeedsThemAndGetTheSetUpsFirst) {
  have_tenant_and_parent();
  submit(1, 1, "x");
  EXPECT_THAT(taken(), ElementsAre("processes w1 w1+aaaaaaaa-1:2"));
  advance(5s);
  EXPECT_THAT(taken(), IsEmpty());
  have_process(2, 'a', 2);
  EXPECT_THAT(taken(), ElementsAre("set-ups w2 'settings'", "plan w2 p1 'square'", "run w2 t0 a1 p1 'x'"));
}

TEST_F(OwnProcessesTest, GrowOnlyWhileTasksWaitUntilTheyUseAllThreads) {
  have_client(1);
  have_tenant(1, 1, 'a', 2);
  for (std::uint64_t id = 1; id <= 2; ++id) submit(1, id);
  have_worker(1, {.threads = 5, .starts_processes = true});
  EXPECT_THAT(taken(), ElementsAre("processes w1 w1+aaaaaaaa-1:2"));
  have_process(2, 'a', 2);
  advance(3s);
  EXPECT_THAT(taken(), ::testing::Not(Contains(HasSubstr("processes"))));
  submit(1, 3);
  EXPECT_THAT(taken(), ElementsAre("processes w1 w1+aaaaaaaa-1:2 w1+aaaaaaaa-2:2?"));
  for (std::uint64_t id = 4; id <= 9; ++id) submit(1, id);
  have_process(3, 'a', 2, 2);
  EXPECT_THAT(taken(), Contains("processes w1 w1+aaaaaaaa-1:2 w1+aaaaaaaa-2:2? w1+aaaaaaaa-3:1?"));
}

TEST_F(OwnProcessesTest, OfAllWorkersShareTheTasksThatOneResultMakesReady) {
  have_client(1);
  have_tenant(1, 1, 'a');
  for (const std::uint64_t parent : {1U, 2U}) {
    have_worker(parent, {.starts_processes = true});
    taken();
  }
  submit(1, 1);
  taken();
  have_process(3, 'a', 1);
  taken();
  finish(3, task_id(0), 1, absl::Cord("measured"), 6ms);
  taken();
  handle(TaskSubmitted{.client = ClientId{1}, .id = 2, .plan = 1, .input = {}, .keys = {2}});
  taken();
  have_worker(4, {.name = "w2+aaaaaaaa-1", .parent = "w2", .tenant = key_of('a')});
  for (std::uint64_t id = 3; id <= 6; ++id) {
    TaskSubmitted dependent{ClientId{1}, id, 1, absl::Cord("()")};
    dependent.gaps.push_back({1, 2});
    handle(std::move(dependent));
  }
  taken();
  finish(3, task_id(0, 2), 1, absl::Cord("input"), 6ms);
  const std::vector<std::string> actions = taken();
  EXPECT_THAT(actions, Contains(HasSubstr("run w3")).Times(2));
  EXPECT_THAT(actions, Contains(HasSubstr("run w4")).Times(2));
}

// Tasks always wait for the first process.
class FirstProcessTest : public OwnProcessesTest {
 protected:
  FirstProcessTest() {
    have_tenant_and_parent(1);
    submit(1, 1);
    taken();
    for (std::uint64_t id = 2; id <= 1000; ++id) submit(1, id);
    have_process(2, 'a', 1);
  }

  // Finishes a task with this run time after each pause. Returns whether a second process is ordered meanwhile.
  bool grows(int tasks, Duration pause, Duration run) {
    for (int i = 0; i < tasks; ++i) {
      advance(pause);
      if (is_second_ordered()) return true;
      finish(2, task_id(finished_++), 1, absl::Cord("done"), run);
    }
    return is_second_ordered();
  }
  bool is_second_ordered() { return ::testing::Value(taken(), Contains(HasSubstr("aaaaaaaa-2"))); }

 private:
  std::size_t finished_ = 0;
};

TEST_F(FirstProcessTest, StaysAloneUntilALongTaskHoldsUpTheBriefOnes) {
  EXPECT_FALSE(grows(900, 100us, 10us));
  advance(60ms);
  EXPECT_TRUE(is_second_ordered());
}

TEST_F(FirstProcessTest, GetsHelpIfBriefTasksKeepItBusy) { EXPECT_TRUE(grows(900, 100us, 80us)); }

TEST_F(FirstProcessTest, GetsHelpWithLongerTasksEvenIfItHasTimeToSpare) { EXPECT_TRUE(grows(20, 4ms, 1ms)); }

TEST_F(FirstProcessTest, GetsHelpIfItIsFarAway) { EXPECT_TRUE(grows(20, 10ms, 10us)); }

TEST_F(OwnProcessesTest, DoNotGrowForTasksThatWaitForAResource) {
  have_client(1);
  handle(TenantDefined{ClientId{1}, key_of('a'), 1});
  have_plan(1, 1, {.resources = {{"gpu", 1000}}, .tenant = key_of('a')});
  for (std::uint64_t id = 1; id <= 5; ++id) submit(1, id);
  have_worker(1, {.threads = 8, .resources = {{"gpu", 1000}}, .resource_group = "w1", .starts_processes = true});
  taken();
  have_worker(2, {.name = "w1+aaaaaaaa-1",
                  .resources = {{"gpu", 1000}},
                  .resource_group = "w1",
                  .parent = "w1",
                  .tenant = key_of('a')});
  advance(3s);
  EXPECT_THAT(taken(),
              ::testing::AllOf(Contains(HasSubstr("run w2")), ::testing::Not(Contains(HasSubstr("processes")))));
}

TEST_F(OwnProcessesTest, ThatDoNotStartAreExplainedAndWithdrawnWhenNoTaskWaits) {
  have_tenant_and_parent(1);
  submit(1, 1);
  taken();
  submit(1, 2);
  have_process(2, 'a', 1);
  advance(20ms);
  EXPECT_THAT(taken(), Contains("processes w1 w1+aaaaaaaa-1:1 w1+aaaaaaaa-2:1?"));
  advance(30s);
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("threads_per_process = 0")));
  finish(2, task_id(0));
  taken();
  finish(2, task_id(1));
  taken();
  advance(2s);
  EXPECT_THAT(taken(), ElementsAre("processes w1 w1+aaaaaaaa-1:1"));
}

TEST_F(OwnProcessesTest, AreOrderedAgainByANewSchedulerWhenTheirClientReturns) {
  have_worker(1, {.threads = 2, .starts_processes = true});
  taken();
  have_process(2, 'a', 1, 2);
  advance(2s);
  have_client(1);
  have_tenant(1, 1, 'a', 1);
  advance(2s);
  EXPECT_THAT(taken(), ElementsAre("processes w1 w1+aaaaaaaa-1:1 w1+aaaaaaaa-2:1?"));
}

TEST_F(OwnProcessesTest, AppearAsPartOfTheirParent) {
  have_tenant_and_parent(1);
  submit(1, 1);
  taken();
  have_process(2, 'a', 1);
  taken();
  finish(2, task_id(0));
  taken();
  submit(1, 2);
  taken();
  handle(WorkerReported{WorkerId{1}, 5});
  handle(WorkerReported{WorkerId{2}, 7});
  ASSERT_EQ(snapshot().workers.size(), 1U);
  const WorkerSnapshot shown = snapshot().workers.front();
  EXPECT_EQ(std::tuple(shown.name, shown.threads, shown.assigned, shown.done, shown.memory),
            std::tuple("w1", 2U, 1U, 1U, 12U));
  EXPECT_EQ(shown.timeline.front().size(), 1U);
}

TEST_F(OwnProcessesTest, RepeatOnlyTheCallsThatTheyHaveNotGotAsTasks) {
  have_tenant_and_parent(1);
  handle(CallRepeated{ClientId{1}, key_of('a'), 0, {"w1"}});
  submit_pinned(1, 1, "w1");
  taken();
  have_process(2, 'a', 1);
  EXPECT_THAT(taken(), Contains("repeat w2 0 ''"));
  finish(2, task_id(0));
  taken();
  worker_left(2);
  taken();
  handle(CallRepeated{ClientId{1}, key_of('a'), 0, {}, "call"});
  have_process(3, 'a', 1);
  submit(1, 2);
  EXPECT_THAT(taken(), Contains("repeat w3 0 'call'"));
}

TEST_F(OwnProcessesTest, AreNotNeededOnAWorkerWithoutASupervisorIfTheClientMayShare) {
  have_client(1);
  handle(TenantDefined{ClientId{1}, key_of('a'), 1, "", true});
  have_plan(1, 1, {.tenant = key_of('a')});
  have_worker(1, {.threads = 2, .is_embedded = true});
  submit(1, 1);
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("plan w1"), HasSubstr("run w1")));
  submit_pinned(1, 2, "w1");
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("run w1")));
}

TEST_F(OwnProcessesTest, ServeNoOtherClientAndEndWithTheirOwn) {
  have_tenant_and_parent();
  submit(1, 1);
  taken();
  have_process(2, 'a', 2);
  taken();
  have_client(2);
  have_plan(2, 1, {.definition = "cube"});
  submit_pinned(2, 1, "w1+aaaaaaaa-1");
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("which is not connected")));
  client_left(1);
  EXPECT_THAT(taken(), Contains("cancel w2 t0"));
  handle(TasksAbandoned{.worker = WorkerId{2}, .cancels = 1});
  EXPECT_THAT(taken(), Contains("processes w1"));
}

TEST_F(OwnProcessesTest, AreNotLostIfTheyEndSilentlyOnceNobodyNeedsThem) {
  have_tenant_and_parent(1);
  submit(1, 1);
  taken();
  have_process(2, 'a', 1);
  taken();
  finish(2, task_id(0));
  taken();
  handle(WorkerLeft{WorkerId{2}});
  EXPECT_EQ(counters().workers_lost, 1U);
  taken();
  client_left(1);
  taken();
  have_process(3, 'a', 1, 2);
  handle(WorkerLeft{WorkerId{3}});
  EXPECT_EQ(counters().workers_lost, 1U);
  taken();
}

TEST_F(OwnProcessesTest, ShareTheThreadsOfTheirParentWithItsOtherClients) {
  have_tenant_and_parent();
  submit(1, 1);
  taken();
  have_process(2, 'a', 2);
  taken();
  submit(1, 2);
  taken();
  submit(1, 3);
  have_client(2);
  have_plan(2, 1, {.definition = "cube"});
  submit(2, 1, "y");
  EXPECT_THAT(taken(), IsEmpty());
  finish(2, task_id(0));
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("outcome c1 1"), "plan w1 p2 'cube'", "run w1 t3 a1 p2 'y'"));
}

TEST_F(OwnProcessesTest, KeepRunningWhileTheirParentRestarts) {
  have_tenant_and_parent();
  submit(1, 1);
  taken();
  have_process(2, 'a', 2);
  taken();
  worker_left(1);
  taken();
  advance(3s);
  taken();
  have_worker(3, {.threads = 2, .name = "w1", .starts_processes = true});
  EXPECT_THAT(taken(), ElementsAre("processes w3 w1+aaaaaaaa-1:2"));
}

TEST_F(OwnProcessesTest, FinishTheirTasksBeforeARetiredParentLeaves) {
  have_tenant_and_parent();
  submit(1, 1);
  taken();
  have_process(2, 'a', 2);
  taken();
  handle(WorkersRetired{ClientId{1}, 7, {"w1"}});
  EXPECT_THAT(taken(), ::testing::AllOf(Contains("retire w2"), ::testing::Not(Contains("retire w1"))));
  finish(2, task_id(0));
  taken();
  worker_left(2);
  EXPECT_THAT(taken(), Contains("retire w1"));
}

TEST_F(OwnProcessesTest, KeepTheirParentFromBeingRetiredAsIdle) {
  have_client(1);
  have_tenant(1, 1, 'a');
  have_worker(1, {.leave_when_idle = 2s, .starts_processes = true});
  taken();
  submit(1, 1);
  taken();
  have_process(2, 'a', 1);
  taken();
  advance(10s);
  handle(WorkerReported{WorkerId{1}});
  EXPECT_THAT(taken(), IsEmpty());
}

TEST_F(OwnProcessesTest, AreListedAndCanBeChosenBeforeTheyHaveStarted) {
  have_tenant_and_parent(1);
  handle(WorkersAsked{ClientId{1}, 7, key_of('a')});
  EXPECT_THAT(taken(),
              ElementsAre("workers c1 request=7 w1+aaaaaaaa-1 running=0 queued=0 w1+aaaaaaaa-2 running=0 queued=0"));
  submit_pinned(1, 1, "w1+aaaaaaaa-2");
  EXPECT_THAT(taken(), ElementsAre("processes w1 w1+aaaaaaaa-1:1", "processes w1 w1+aaaaaaaa-1:1 w1+aaaaaaaa-2:1"));
  have_process(2, 'a', 1, 1);
  EXPECT_THAT(taken(), IsEmpty());
  have_process(3, 'a', 1, 2);
  EXPECT_THAT(taken(), Contains("run w3 t0 a1 p1 'x'"));
  submit_pinned(1, 2, "w1");
  EXPECT_THAT(taken(), Contains("run w2 t1 a1 p1 'x'"));
}

TEST_F(OwnProcessesTest, AreMissingWithAReasonOnAWorkerWithoutASupervisor) {
  have_client(1);
  have_tenant(1, 1, 'a');
  have_worker(1);
  submit(1, 1);
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("warn c1 worker 'w1' cannot start the processes")));
  advance(11s);
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("wait c1 1"), HasSubstr("because it has no supervisor")));
}

TEST_F(OwnProcessesTest, FailTheirTasksWithTheReasonIfTheyCannotStart) {
  have_tenant_and_parent();
  submit(1, 1);
  taken();
  handle(OwnProcessFailed{"w1", key_of('a'), "too many processes"});
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("too many processes"), "processes w1"));
  advance(11s);
  EXPECT_THAT(taken(), Contains(::testing::AllOf(HasSubstr("outcome c1 1"), HasSubstr("too many processes"))));
}

TEST_F(OwnProcessesTest, MakeRoomForAnotherTenantOnlyWhenTheyAreIdle) {
  restart({.max_tenants = 1});
  have_tenant_and_parent();
  submit(1, 1);
  taken();
  have_process(2, 'a', 2);
  taken();
  have_tenant(1, 2, 'b');
  submit(1, 2, "", 2);
  advance(200s);
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("their limit")));
  finish(2, task_id(0));
  taken();
  advance(3s);
  EXPECT_THAT(taken(), ElementsAre("processes w1 w1+bbbbbbbb-1:2"));
}

TEST_F(OwnProcessesTest, AClientCountsOtherWorkersIfNoneWithItsCodeComes) {
  have_client(1);
  have_worker(1, {.threads = 4, .modules = {"other"}});
  handle(ClientCodeChanged{ClientId{1}, {"app"}});
  advance(9s);
  EXPECT_THAT(taken(), ElementsAre("cluster c1 workers=0 threads=0"));
  advance(3s);
  EXPECT_THAT(taken(), ElementsAre("cluster c1 workers=1 threads=4"));
}

TEST_F(OwnProcessesTest, AClientCountsOnlyTheWorkersThatCanRunItsCode) {
  have_client(1);
  have_worker(1, {.threads = 2});
  have_worker(2, {.threads = 4, .modules = {"other"}});
  have_worker(3, {.threads = 8, .modules = {"library", "task:score"}});
  handle(ClientCodeChanged{ClientId{1}, {"app"}});
  EXPECT_THAT(taken(), ElementsAre("cluster c1 workers=2 threads=10"));
  handle(ClientCodeChanged{ClientId{1}, {}});
  EXPECT_THAT(taken(), ElementsAre("cluster c1 workers=3 threads=14"));
}

}  // namespace
}  // namespace penstock::scheduler::testing
