// Clients and workers whose connection breaks, and that return or do not.
#include "tests/support/scheduler_core_fixture.hpp"

namespace penstock::scheduler::testing {
namespace {

class Absences : public SchedulerCoreTest {
 protected:
  // Client 1 has a task that runs on worker 1.
  void have_running_task(WorkerSpec worker = {}, PlanSpec plan = {}) {
    handle(ClientJoined{.client = ClientId{1}, .name = "c1", .is_resumable = true});
    clients_.push_back(1);
    actions();
    worker.supervised = worker.is_resumable = true;
    have_worker(1, worker);
    have_plan(1, 1, std::move(plan));
    submit(1, 1, "a");
    actions();
  }
  void add_worker(std::uint64_t id, WorkerSpec spec = {}) {
    spec.supervised = spec.is_resumable = true;
    join_worker(id, std::move(spec));
  }
  void cut_worker(std::uint64_t id) {
    std::erase(workers_, id);
    handle(WorkerInterrupted{WorkerId{id}});
    EXPECT_THAT(actions(), IsEmpty());
  }
  void worker_returns(std::uint64_t id) {
    workers_.push_back(id);
    handle(WorkerHeard{WorkerId{id}});
  }
  void cut_client() {
    clients_.clear();
    handle(ClientInterrupted{ClientId{1}});
  }

  // Returns the actions without plans and the states of the cluster.
  std::vector<std::string> actions() {
    std::vector<std::string> all = taken();
    std::erase_if(all, [](const std::string& text) {
      return text.starts_with("cluster") || text.starts_with("plan") || text.starts_with("forget") ||
             text.starts_with("wait");
    });
    return all;
  }
  std::vector<std::string> after(Duration time) {
    advance(time);
    return actions();
  }
};

TEST_F(Absences, OfAClientPauseItsWaitingTasksAndKeepItsRunningOnes) {
  have_running_task();
  submit(1, 2, "b");
  actions();
  cut_client();
  EXPECT_THAT(after(29s), IsEmpty());
  finish(1, task_id(0));
  EXPECT_THAT(actions(), ElementsAre(HasSubstr("'done'")));
  handle(ClientHeard{ClientId{1}});
  EXPECT_THAT(actions(), ElementsAre("run w1 t1 a1 p1 'b'"));
}

TEST_F(Absences, OfAClientEndItsTasksAfterTheSessionTimeout) {
  have_running_task();
  cut_client();
  EXPECT_THAT(after(29s), IsEmpty());
  EXPECT_THAT(after(1s), ElementsAre(HasSubstr("close c1"), "cancel w1 t0"));
  EXPECT_EQ(counters().clients_lost, 1U);
}

TEST_F(Absences, OfAClientDoNotKeepItsNextRunFromPublishing) {
  have_running_task();
  handle(NamePublished{ClientId{1}, 1, "model", "int"});
  taken();
  cut_client();
  have_client(2);
  handle(NamePublished{ClientId{2}, 1, "model", "int"});
  EXPECT_THAT(actions(), ElementsAre(HasSubstr("close c1"), "cancel w1 t0", ::testing::Not(HasSubstr("is published"))));
}

TEST_F(Absences, OfAWorkerForAMomentChangeNothing) {
  have_running_task();
  add_worker(2);
  actions();
  for (int cut = 0; cut < 5; ++cut) {
    cut_worker(1);
    EXPECT_THAT(after(900ms), IsEmpty());
    worker_returns(1);
    EXPECT_THAT(actions(), IsEmpty());
  }
  finish(1, task_id(0));
  EXPECT_THAT(actions(), ElementsAre(HasSubstr("'done'")));
}

TEST_F(Absences, OfAWorkerEndAtOnceWithTheReportOfItsDeath) {
  have_running_task();
  add_worker(2);
  actions();
  cut_worker(1);
  worker_exited("w1", 9, {task_id(0)});
  EXPECT_THAT(actions(), ElementsAre(HasSubstr("close w1"), "run w2 t0 a2 p1 'a'"));
  EXPECT_EQ(counters().workers_lost, 1U);
}

TEST_F(Absences, OfAWorkerBlameNoTaskThatALateReportDoesNotName) {
  have_running_task();
  for (std::uint64_t id = 1; id <= 2; ++id) {
    cut_worker(id);
    after(20s);
    worker_exited("w" + std::to_string(id), 9, {});
    actions();
    add_worker(id + 1);
    actions();
  }
  add_worker(4);
  actions();
  cut_worker(3);
  worker_exited("w3", 9, {task_id(0)});
  EXPECT_THAT(actions(), ElementsAre(HasSubstr("close w3"), "run w4 t0 a4 p1 'a'"));
}

TEST_F(Absences, OfAWorkerCountAsALossAlthoughItIsRetiredAfterItsPresumedDeath) {
  have_running_task();
  add_worker(2);
  actions();
  cut_worker(2);
  after(20s);
  handle(WorkersRetired{ClientId{1}, 1, {"w2"}});
  EXPECT_THAT(after(20s), ::testing::Contains(HasSubstr("close w2")));
  EXPECT_EQ(counters().workers_lost, 1U);
}

TEST_F(Absences, OfAWorkerAreNoDeathsHoweverOftenItIsPresumedDead) {
  have_running_task();
  for (int cut = 0; cut < 5; ++cut) {
    cut_worker(1);
    EXPECT_THAT(after(20s), IsEmpty());
    EXPECT_EQ(snapshot().exits.size(), 1U);
    worker_returns(1);
    EXPECT_THAT(actions(), IsEmpty()) << "it still has the task";
  }
  EXPECT_THAT(snapshot().exits, IsEmpty());
  EXPECT_EQ(counters().workers_lost, 0U);
  finish(1, task_id(0));
  EXPECT_THAT(actions(), ElementsAre(HasSubstr("'done'")));
}

TEST_F(Absences, OfAWorkerLetTheFirstOfTwoResultsCount) {
  for (const std::uint64_t first : {1U, 2U}) {
    clients_.clear();
    workers_.clear();
    restart({});
    have_running_task();
    add_worker(2);
    actions();
    cut_worker(1);
    EXPECT_THAT(after(1s), ElementsAre("run w2 t0 a2 p1 'a'"));
    worker_returns(1);
    EXPECT_THAT(actions(), IsEmpty());
    finish(first, task_id(0), static_cast<std::uint32_t>(first));
    EXPECT_THAT(after(1s),
                ::testing::UnorderedElementsAre(HasSubstr("'done'"), first == 1 ? "cancel w2 t0" : "cancel w1 t0"));
  }
}

TEST_F(Absences, OfAWorkerDoNotLetItsResultStandForABatchThatWasDivided) {
  have_running_task();
  finish(1, task_id(0));
  taken();
  handle(TaskSubmitted{.client = ClientId{1}, .id = 2, .plan = 1, .input = absl::Cord("ab"), .divisible = true});
  taken();
  add_worker(2);
  taken();
  cut_worker(1);
  after(1s);
  const TaskId batch{std::uint64_t{2} << 32U};
  handle(TaskFinished{.worker = WorkerId{2}, .task = batch, .attempt = 2, .result = absl::Cord("A"), .running = "b"});
  EXPECT_THAT(actions(), ElementsAre(HasSubstr("'A'")));
  finish(1, batch, 1, absl::Cord("AB"));
  EXPECT_THAT(actions(), IsEmpty());
  finish(2, batch, 2, absl::Cord("B"));
  EXPECT_THAT(actions(), ElementsAre(HasSubstr("'B'")));
}

TEST_F(Absences, OfAWorkerFailATaskOnlyWhenItsDeathIsCertain) {
  restart({.max_lost_workers = 1});
  have_running_task();
  add_worker(2);
  actions();
  cut_worker(1);
  EXPECT_THAT(after(29s), IsEmpty());
  EXPECT_THAT(after(1s), ElementsAre(HasSubstr("close w1"), HasSubstr("died")));
}

TEST_F(Absences, OfAWorkerKeepTheResourcesThatItSharesTaken) {
  const WorkerSpec shares{.resources = {{"gpu", 1000}}, .resource_group = "machine"};
  have_running_task(shares, {.resources = {{"gpu", 1000}}});
  add_worker(2, shares);
  actions();
  cut_worker(1);
  EXPECT_THAT(after(29s), IsEmpty());
  EXPECT_THAT(after(1s), ElementsAre(HasSubstr("close w1"), "run w2 t0 a2 p1 'a'"));
}

TEST_F(Absences, OfTheOnlyWorkerWithAResourceFailNoTaskBeforeItsSessionEnds) {
  have_running_task({.resources = {{"gpu", 1000}}}, {.resources = {{"gpu", 1000}}});
  add_worker(2);
  actions();
  cut_worker(1);
  EXPECT_THAT(after(29s), IsEmpty());
  worker_returns(1);
  EXPECT_THAT(actions(), IsEmpty());
  finish(1, task_id(0));
  EXPECT_THAT(actions(), ElementsAre(HasSubstr("'done'")));
  submit(1, 2, "b");
  actions();
  cut_worker(1);
  EXPECT_THAT(after(29s), IsEmpty());
  EXPECT_THAT(after(2s), ::testing::Contains(HasSubstr("gpu")));
}

TEST_F(Absences, OfAWorkerAreNoDeathIfTheSameProcessBeginsAnotherSession) {
  restart({.max_lost_workers = 1});
  have_running_task({.task_key = "same"});
  cut_worker(1);
  add_worker(2, {.name = "w1", .task_key = "same"});
  EXPECT_THAT(actions(), ElementsAre(HasSubstr("close w1"), "run w2 t0 a2 p1 'a'"));
  EXPECT_EQ(counters().workers_lost, 0U);
}

}  // namespace
}  // namespace penstock::scheduler::testing
