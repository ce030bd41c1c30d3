#include "tests/support/scheduler_core_fixture.hpp"

namespace penstock::scheduler::testing {
namespace {

using ::testing::Contains;
using ::testing::Not;

class Builds : public SchedulerCoreTest {
 protected:
  void worker_with(std::uint64_t id, Versions libraries, const std::string& signature = "") {
    handle(WorkerJoined{.worker = WorkerId{id},
                        .name = "w" + std::to_string(id),
                        .modules = {{"app", "app", 1, signature}},
                        .build = {"", std::move(libraries)}});
    workers_.push_back(id);
  }
  void client_with_new_library() {
    have_client(1);
    PlanDefined plan{ClientId{1}, 1, "f", {"app"}, "f", "app"};
    plan.libraries = {{"libown.so", "new"}};
    plan.signatures = {{"app", "(i4,)->i4"}};
    handle(plan);
  }
};

TEST_F(Builds, OthersGetNoTasksEvenWhenTheLastMatchingWorkerLeaves) {
  worker_with(1, {{"libown.so", "old"}});
  worker_with(2, {{"libown.so", "new"}, {"libc.so.6", "any"}});
  client_with_new_library();
  submit(1, 1);
  EXPECT_THAT(taken(), Contains("run w2 t0 a1 p1 ''"));
  submit(1, 2);
  EXPECT_THAT(taken(), IsEmpty());
  handle(WorkerLeaving{WorkerId{2}});
  advance(11s);
  const auto actions = taken();
  EXPECT_THAT(actions, Not(Contains(HasSubstr("run w1"))));
  EXPECT_THAT(actions, Contains(::testing::AllOf(HasSubstr("outcome c1 2"),
                                                 HasSubstr("libown.so (build 6f6c64) instead of build 6e6577"))));
}

TEST_F(Builds, AClientWaitsForItsLibraries) {
  worker_with(1, {{"libown.so", "old"}});
  client_with_new_library();
  submit(1, 1);
  advance(2s);
  EXPECT_THAT(taken(), Contains(HasSubstr("have libown.so")));
  worker_with(2, {{"libown.so", "new"}});
  EXPECT_THAT(taken(), Contains("run w2 t0 a1 p1 ''"));
}

TEST_F(Builds, ATaskThatLoadsAnOldLibraryRunsAgainElsewhere) {
  worker_with(1, {});
  worker_with(2, {});
  client_with_new_library();
  submit(1, 1);
  taken();
  handle(BuildChanged{WorkerId{1}, {"", {{"libown.so", "old"}}}});
  finish(1, task_id(0));
  EXPECT_THAT(taken(), ElementsAre("plan w2 p1 'f'", "run w2 t0 a2 p1 ''"));
}

TEST_F(Builds, ALeavingWorkerDeliversNoResultOfAnOldLibrary) {
  worker_with(1, {});
  worker_with(2, {});
  client_with_new_library();
  submit(1, 1);
  taken();
  handle(WorkerLeaving{WorkerId{1}});
  taken();
  handle(BuildChanged{WorkerId{1}, {"", {{"libown.so", "old"}}}});
  finish(1, task_id(0));
  EXPECT_THAT(taken(), ElementsAre("plan w2 p1 'f'", "run w2 t0 a2 p1 ''"));
}

TEST_F(Builds, TheFirstResultDecidesTheVersionOfALibraryThatOnlyTasksLoad) {
  worker_with(1, {});
  worker_with(2, {});
  client_with_new_library();
  for (const std::uint64_t id : {1, 2}) {
    submit(1, id);
    taken();
  }
  for (const std::uint64_t id : {1, 2}) {
    const Versions own{Version("plugin.so", std::to_string(id))};
    handle(BuildChanged{WorkerId{id}, {"", own, own}});
  }
  finish(1, task_id(0));
  EXPECT_THAT(taken(), ElementsAre("met c1 plugin.so=1", HasSubstr("outcome c1 1")));
  finish(2, task_id(1));
  EXPECT_THAT(taken(), ElementsAre("run w1 t1 a2 p1 ''"));
  worker_left(1);
  advance(12s);
  EXPECT_THAT(taken(), Contains(::testing::AllOf(HasSubstr("outcome c1 2"), HasSubstr("'w2' has plugin.so"))));
}

TEST_F(Builds, AClientBringsTheVersionsOfItsEarlierResultsToANewScheduler) {
  worker_with(1, {});
  handle(ClientJoined{.client = ClientId{1}, .name = "c1", .met_libraries = {{"plugin.so", "old"}}});
  clients_.push_back(1);
  taken();
  have_plan(1, 1);
  submit(1, 1);
  taken();
  const Versions own{Version("plugin.so", "new")};
  handle(BuildChanged{WorkerId{1}, {"", own, own}});
  finish(1, task_id(0));
  advance(12s);
  EXPECT_THAT(taken(), Contains(::testing::AllOf(HasSubstr("outcome c1 1"), HasSubstr("'w1' has plugin.so"))));
}

TEST_F(Builds, ThatDifferInALibraryOfNamedTasksCauseAWarning) {
  for (const std::uint64_t id : {1, 2}) {
    have_worker(id, {.modules = {"task:f"}});
    const Versions own{Version("plugin.so", std::to_string(id))};
    handle(BuildChanged{WorkerId{id}, {"", own, own}});
  }
  have_client(1);
  have_plan(1, 1, {.modules = {"task:f"}});
  submit(1, 1);
  EXPECT_THAT(taken(), Contains(HasSubstr("different versions of 'plugin.so'")));
}

TEST_F(Builds, AWorkerWithAnotherSignatureGetsNoTask) {
  worker_with(1, {}, "()->i4");
  client_with_new_library();
  submit(1, 1);
  EXPECT_THAT(taken(), IsEmpty());
  worker_with(2, {}, "(i4,)->i4");
  EXPECT_THAT(taken(), Contains("run w2 t0 a1 p1 ''"));
}

using Requests = SchedulerCoreTest;

TEST_F(Requests, AvoidAWorkerWhoseThreadStillRunsACancelledTask) {
  have_one_of_each();
  handle(TasksAbandoned{WorkerId{1}, 1});
  have_worker(2);
  submit(1, 1);
  EXPECT_THAT(taken(), Contains("run w2 t0 a1 p1 ''"));
}

TEST_F(Requests, StartInOrderUntilOneMissesItsDeadlineAndThenWithTheNewest) {
  have_one_of_each();
  handle(ClientHeard{ClientId{1}, 1});
  for (std::uint64_t id = 1; id <= 5; ++id) {
    handle(TaskSubmitted{.client = ClientId{1}, .id = id, .plan = 1, .input = {}, .deadline = id * 100'000'000});
    taken();
  }
  finish(1, task_id(0));
  EXPECT_THAT(taken(), Contains("run w1 t1 a1 p1 ''"));
  advance(200ms);
  cancel(1, 2);
  EXPECT_THAT(taken(), ElementsAre("cancel w1 t1", "run w1 t4 a1 p1 ''"));
}

TEST_F(Requests, OfADividedBatchDoNotRunAgainWithTheSlowOne) {
  have_one_of_each();
  handle(TaskSubmitted{.client = ClientId{1}, .id = 1, .plan = 1, .input = absl::Cord("abc"), .divisible = true});
  taken();
  handle(
      TaskFinished{.worker = WorkerId{1}, .task = task_id(0), .attempt = 1, .result = absl::Cord("A"), .running = "b"});
  EXPECT_THAT(taken(), Not(IsEmpty()));
  handle(TaskCancelled{ClientId{1}, 1, 0});  // means "a"
  have_worker(2);
  worker_left(1);
  EXPECT_THAT(taken(), Contains("run w2 t0 a2 p1 'b'"));
}

}  // namespace
}  // namespace penstock::scheduler::testing
