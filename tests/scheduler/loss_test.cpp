#include "tests/support/scheduler_core_fixture.hpp"

namespace penstock::scheduler::testing {
namespace {

class Loss : public SchedulerCoreTest {
 protected:
  // Worker 1 has one thread and the tasks 2, 3 and 4 (slots 0.2, 1 and 2). One runs, and two wait there.
  void have_three_tasks_at_worker(bool supervised) {
    have_client(1);
    have_worker(1, {.supervised = supervised});
    have_plan(1, 1);
    measure(1, 100us);
    submit(1, 2, "a");
    submit_quietly(3, "b");
    submit_quietly(4, "c");
    EXPECT_EQ(snapshot().assigned, 3u);
  }

  void submit_quietly(std::uint64_t id, const std::string& input) {
    taken();
    submit(1, id, input);
    taken();
  }

  // Runs task 1 of client 1 on worker `id`, and closes that worker's connection.
  void lose_worker_running_the_task(std::uint64_t id) {
    have_worker(id);
    taken();
    worker_left(id);
    std::vector<std::string> actions = taken();
    std::erase(actions, "cluster c1 workers=0 threads=0");
    last_actions_ = actions;
  }

  std::vector<std::string> last_actions_;
};

TEST_F(Loss, OfAWorkerDispatchesItsTasksAgainInTheirOrder) {
  have_three_tasks_at_worker(false);
  submit(1, 5, "d");
  taken();
  worker_left(1);
  taken();
  join_worker(2);
  EXPECT_THAT(taken(), ElementsAre("cluster c1 workers=1 threads=1", "plan w2 p1 'square'", "run w2 t0.2 a2 p1 'a'",
                                   "run w2 t1 a2 p1 'b'", "run w2 t2 a2 p1 'c'", "run w2 t3 a2 p1 'd'"));
  EXPECT_EQ(counters().redispatched, 4u);
  EXPECT_EQ(counters().workers_lost, 1u);
}

TEST_F(Loss, PutsTasksOfTwoWorkersBackInTheOrderOfSubmit) {
  have_client(1);
  have_worker(1, {.threads = 2});
  have_worker(2, {.threads = 2});
  have_plan(1, 1);
  for (std::uint64_t id = 1; id <= 6; ++id) {
    submit(1, id, std::to_string(id));
    taken();
  }
  worker_left(2);
  taken();
  worker_left(1);
  taken();
  join_worker(3, {.threads = 6});
  EXPECT_THAT(taken(), ElementsAre("cluster c1 workers=1 threads=6", "plan w3 p1 'square'", "run w3 t0 a2 p1 '1'",
                                   "run w3 t1 a2 p1 '2'", "run w3 t2 a2 p1 '3'", "run w3 t3 a2 p1 '4'",
                                   "run w3 t4 a1 p1 '5'", "run w3 t5 a1 p1 '6'"));
}

TEST_F(Loss, OutcomesOfOldAttemptsAreDropped) {
  have_one_of_each();
  have_worker(2);
  submit(1, 1);
  taken();
  worker_left(1);
  taken();
  finish(2, task_id(0), 1);
  EXPECT_EQ(counters().dropped_outcomes, 1u);
  finish(2, task_id(0), 2);
  EXPECT_THAT(taken(), ElementsAre("outcome c1 1 = 'done' (1000ms)"));
}

TEST_F(Loss, FailsATaskThatWasRunningOnTooManyLostWorkers) {
  have_client(1);
  have_plan(1, 1);
  submit(1, 1);
  lose_worker_running_the_task(1);
  lose_worker_running_the_task(2);
  EXPECT_THAT(last_actions_, IsEmpty());
  lose_worker_running_the_task(3);
  EXPECT_THAT(last_actions_, ElementsAre("outcome c1 1 = !worker_lost 'worker w3 died while running square: connection "
                                         "lost. 3 workers have died while running this task' {task=square, worker=w3, "
                                         "attempt=3}"));
}

TEST_F(Loss, IsRememberedWhenATaskTookItsInputsAlong) {
  have_client(1);
  have_plan(1, 1);
  submit(1, 1);
  lose_worker_running_the_task(1);
  lose_worker_running_the_task(2);
  have_worker(3);
  taken();
  std::vector<Action> out;
  core_->handle(TaskFinished{WorkerId{3}, task_id(0), 3, Failure{FailureKind::kInputLost}}, now_, out);
  const auto& failure = std::get<Failure>(std::get<SendOutcome>(out.front()).result);
  EXPECT_EQ(failure.lost_workers, 2u);
  EXPECT_EQ(counters().failed, 0u) << "the task has not failed, because it runs again";
  EXPECT_EQ(counters().input_lost, 1u);
  EXPECT_EQ(snapshot().workers.front().failed, 0u);
  EXPECT_EQ(snapshot().clients.front().failed, 0u);
  // The client resubmits the task, and its worker dies again.
  handle(TaskSubmitted{.client = ClientId{1}, .id = 2, .plan = 1, .lost_workers = failure.lost_workers});
  taken();
  worker_left(3);
  EXPECT_THAT(taken(), ::testing::Contains(HasSubstr("outcome c1 2 = !worker_lost 'worker w3 died")));
}

TEST_F(Loss, BlamesOnlyTheOldestTasksWhichWereRunning) {
  restart({.max_lost_workers = 1});
  have_three_tasks_at_worker(false);
  worker_left(1);
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("outcome c1 2 = !worker_lost"), "cluster c1 workers=0 threads=0"));
  EXPECT_EQ(snapshot().waiting, 2u);
}

TEST_F(Loss, OfASupervisedWorkerRequeuesTasksThatDidNotRunAtOnce) {
  have_three_tasks_at_worker(true);
  have_worker(2);
  worker_left(1);
  EXPECT_THAT(taken(), ElementsAre("cluster c1 workers=1 threads=1", "plan w2 p1 'square'", "run w2 t1 a2 p1 'b'",
                                   "run w2 t2 a2 p1 'c'"));
  worker_exited("w1", 11, {task_id(0, 2)});
  EXPECT_THAT(taken(), ElementsAre("run w2 t0.2 a2 p1 'a'"));
}

TEST_F(Loss, BlamesExactlyTheTasksInTheReport) {
  restart({.max_lost_workers = 1});
  have_client(1);
  have_worker(1, {.threads = 2, .supervised = true});
  have_plan(1, 1);
  submit(1, 1);
  taken();
  submit(1, 2);
  taken();
  worker_left(1);
  taken();
  worker_exited("w1", 11, {task_id(1)}, "bad pointer");
  EXPECT_THAT(taken(), ElementsAre("outcome c1 2 = !worker_lost 'worker w1 died while running "
                                   "square: signal 11 (SIGSEGV)\\nLast lines of its output:\\nbad pointer' "
                                   "{task=square, worker=w1, attempt=1}"));
  EXPECT_EQ(snapshot().waiting, 1u);
}

TEST_F(Loss, BlamesATaskOfTheReportThatWasTakenForAWaitingOne) {
  restart({.max_lost_workers = 1});
  have_three_tasks_at_worker(true);
  worker_left(1);
  taken();
  worker_exited("w1", 9, {task_id(2)});
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("outcome c1 4 = !worker_lost")));
  EXPECT_EQ(snapshot().waiting, 2u);
}

TEST_F(Loss, UsesAReportThatCameFirst) {
  restart({.max_lost_workers = 1});
  have_three_tasks_at_worker(true);
  worker_exited("w1", 4, {task_id(1)});
  worker_left(1);
  EXPECT_THAT(taken(), ElementsAre("outcome c1 3 = !worker_lost 'worker w1 died while running square: "
                                   "signal 4 (SIGILL). The program may have been built for a newer CPU' {task=square, "
                                   "worker=w1, attempt=1}",
                                   "cluster c1 workers=0 threads=0"));
  EXPECT_EQ(snapshot().waiting, 2u);
}

TEST_F(Loss, WaitsForTheStackOfACrashWhicheverComesFirst) {
  for (const bool report_is_first : {false, true}) {
    restart({.max_lost_workers = 1});
    have_three_tasks_at_worker(true);
    WorkerExited report{.name = "w1", .signal = 11, .running = {task_id(1)}, .stack_follows = true};
    if (!report_is_first) worker_left(1);
    taken();
    handle(WorkerExited(report));
    if (report_is_first) worker_left(1);
    advance(3s);
    taken();
    report.stack_follows = false;
    report.stack = "Crash in square";
    handle(WorkerExited(report));
    EXPECT_THAT(taken(), ElementsAre(HasSubstr("signal 11 (SIGSEGV)\\nCrash in square'")));
    EXPECT_EQ(snapshot().exits.at(0).output, "Crash in square");
  }
}

TEST_F(Loss, NamesASetupInWhichAnEarlierWorkerDied) {
  restart({.max_lost_workers = 2});
  have_client(1);
  have_worker(1, {.supervised = true});
  have_plan(1, 1);
  submit_quietly(1, "a");
  worker_left(1);
  taken();
  handle(WorkerExited{.name = "w1", .exit_code = 1, .running = {task_id(0)}, .setup = "a model"});
  taken();
  join_worker(2);
  taken();
  worker_left(2);
  EXPECT_THAT(taken(), ::testing::Contains(HasSubstr("An earlier worker died of exit code 1 in a model")));
}

TEST_F(Loss, HoldsBackATaskThatHasCrashedWhileItsStackIsAwaited) {
  const auto dispatched_to = [&](std::uint64_t worker) {
    taken();
    join_worker(worker, {.supervised = true});
    std::string inputs;
    for (const std::string& action : taken())
      inputs += action.starts_with("run") ? action.substr(action.size() - 2, 1) : "";
    return inputs;
  };
  for (const bool report_is_first : {false, true}) {
    restart({});
    have_three_tasks_at_worker(true);
    if (!report_is_first) worker_left(1);
    taken();
    handle(WorkerExited{.name = "w1", .signal = 11, .running = {task_id(2)}, .stack_follows = true});
    if (report_is_first) worker_left(1);
    EXPECT_EQ(dispatched_to(2), report_is_first ? "ab" : "bc");
    worker_left(2);
    EXPECT_EQ(dispatched_to(3), report_is_first ? "b" : "");
  }
}

TEST_F(Loss, UsesTheFirstReportIfTheStackDoesNotCome) {
  restart({.silence = 1h, .max_lost_workers = 1});
  have_three_tasks_at_worker(true);
  worker_left(1);
  taken();
  handle(WorkerExited{.name = "w1", .signal = 11, .running = {task_id(1)}, .stack_follows = true});
  taken();
  advance(10s);
  EXPECT_THAT(taken(), ::testing::Contains(HasSubstr("died while running square: signal 11")));
  EXPECT_EQ(snapshot().exits.at(0).reason, "signal 11 (SIGSEGV)");
}

TEST_F(Loss, IgnoresAReportThatIsTooOld) {
  have_three_tasks_at_worker(true);
  worker_exited("w1", 11, {});
  advance(1min);
  worker_left(1);
  taken();
  EXPECT_EQ(snapshot().waiting, 3u);
  advance(999ms);
  EXPECT_THAT(snapshot().exits, IsEmpty());  // it still waits for a report
  advance(1ms);
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("wait c1")));
  EXPECT_EQ(snapshot().exits.at(0).reason, "connection lost");
}

TEST_F(Loss, BlamesAllSuspectsWhenNoReportComes) {
  restart({.max_lost_workers = 1});
  have_three_tasks_at_worker(true);
  worker_left(1);
  taken();
  advance(999ms);
  EXPECT_THAT(taken(), IsEmpty());
  advance(1ms);
  EXPECT_THAT(taken(),
              ElementsAre(HasSubstr("square: connection lost' {task=square, worker=w1"), HasSubstr("wait c1")));
  worker_exited("w1", 11, {task_id(1)});
  EXPECT_EQ(counters().dropped_other, 1u);
}

TEST_F(Loss, OfAnIdleSupervisedWorkerStillTakesItsReport) {
  have_worker(1, {.supervised = true});
  worker_left(1);
  worker_exited("w1", 0, {});
  EXPECT_THAT(logs_.back(), "worker 'w1' died: exit code 3");
  EXPECT_EQ(counters().dropped_other, 0u);
}

TEST_F(Loss, TellsAReportOfTheOldWorkerFromTheNewOneOfItsName) {
  restart({.max_lost_workers = 2});
  have_client(1);
  have_worker(1, {.supervised = true, .name = "x"});
  have_plan(1, 1);
  submit(1, 1, "a");
  taken();
  worker_left(1);
  taken();
  have_worker(2, {.supervised = true, .name = "x"});
  worker_exited("x", 6, {task_id(0)});
  EXPECT_THAT(taken(), ElementsAre("plan w2 p1 'square'", "run w2 t0 a2 p1 'a'"));
  worker_left(2);
  taken();
  worker_exited("x", 6, {task_id(0)});
  EXPECT_THAT(taken(), ElementsAre(HasSubstr("signal 6 (SIGABRT)")));
}

TEST_F(Loss, SettlesAnOldLossWhenThereAreTooMany) {
  restart({.max_workers = 1});
  have_client(1);
  have_worker(1, {.supervised = true});
  have_plan(1, 1);
  submit(1, 1);
  taken();
  worker_left(1);
  taken();
  have_worker(2, {.supervised = true});
  worker_left(2);
  EXPECT_THAT(taken(), ElementsAre("cluster c1 workers=0 threads=0"));
  worker_exited("w1", 11, {});
  EXPECT_EQ(counters().dropped_other, 1u);
}

TEST_F(Loss, OfAWorkerThatWasAskedToLeaveBlamesNoTask) {
  for (const bool supervised : {false, true}) {
    restart({.max_lost_workers = 1});
    have_client(1);
    have_worker(1, {.supervised = supervised});
    have_plan(1, 1);
    submit(1, 1, "a");
    taken();
    handle(WorkerLeaving{WorkerId{1}});
    taken();
    worker_left(1);
    have_worker(2);
    EXPECT_THAT(taken(), ElementsAre("plan w2 p1 'square'", "run w2 t0 a2 p1 'a'"));
  }
}

// Tests a report that arrives before the end of the connection, and one that arrives after it.
TEST_F(Loss, OfAWorkerThatWasAskedToLeaveBlamesNoTaskThatItsSupervisorSawRunning) {
  for (const bool early : {false, true}) {
    restart({.max_lost_workers = 1});
    have_client(1);
    have_worker(1, {.supervised = true});
    have_plan(1, 1);
    submit(1, 1);
    taken();
    handle(WorkerLeaving{WorkerId{1}});
    taken();
    if (early) worker_exited("w1", 9, {task_id(0)});
    worker_left(1);
    if (!early) worker_exited("w1", 9, {task_id(0)});
    have_worker(2);
    EXPECT_THAT(taken(), ElementsAre("plan w2 p1 'square'", "run w2 t0 a2 p1 ''"));
  }
}

// The worker was killed before it could tell the scheduler that it leaves.
TEST_F(Loss, BlamesNoTaskWhenTheSupervisorHadAskedTheWorkerToLeave) {
  restart({.max_lost_workers = 1});
  have_client(1);
  have_worker(1, {.supervised = true});
  have_plan(1, 1);
  submit(1, 1);
  taken();
  worker_left(1);
  taken();
  handle(WorkerExited{.name = "w1", .signal = 9, .running = {task_id(0)}, .asked_to_leave = true});
  have_worker(2);
  EXPECT_THAT(taken(), ElementsAre("plan w2 p1 'square'", "run w2 t0 a2 p1 ''"));
}

// The peer may only have been disconnected for a while. So it must reconnect, because it still has its work.
TEST_F(Loss, TellsASilentPeerToReconnect) {
  have_client(1);
  have_worker(1);
  std::vector<Action> out;
  for (auto due = core_->next_deadline(); *due < now_ + 10s; due = core_->next_deadline()) {
    core_->handle(Tick{}, *due, out);
  }
  int closed = 0;
  for (const Action& action : out) {
    if (const auto* client = std::get_if<CloseClient>(&action)) {
      EXPECT_EQ(client->kind, CloseKind::kLost);
      ++closed;
    }
    if (const auto* worker = std::get_if<CloseWorker>(&action)) {
      EXPECT_EQ(worker->kind, CloseKind::kLost);
      ++closed;
    }
  }
  EXPECT_EQ(closed, 2);
}

TEST_F(Loss, TellsAWorkerWithADuplicateNameToTryAgain) {
  have_worker(1, {.name = "x"});
  std::vector<Action> out;
  core_->handle(WorkerJoined{WorkerId{2}, "x", 1}, now_, out);
  const auto is_close = [](const Action& action) {
    const auto* close = std::get_if<CloseWorker>(&action);
    return close != nullptr && close->kind == CloseKind::kNameTaken;
  };
  EXPECT_EQ(std::count_if(out.begin(), out.end(), is_close), 1);
}

// A task that was dispatched in this tick must still have its input when the driver sends it.
TEST_F(Loss, OfTwoSilentClientsDispatchesNoTaskInBetween) {
  have_client(1);
  have_client(2);
  have_worker(1);
  have_plan(1, 1);
  have_plan(2, 1);
  submit(1, 1, std::string(100, 'a'));
  taken();
  submit(2, 1, std::string(100, 'b'));
  taken();
  clients_.clear();  // from now on, only the worker is heard
  advance(7s);
  EXPECT_THAT(taken(), ::testing::Contains(HasSubstr("close c2")));
  EXPECT_EQ(counters().dispatched, 1u);
}

TEST_F(Loss, IsShownWithItsReasonUntilTheWorkerIsBack) {
  have_client(1);
  have_worker(1, {.supervised = true, .name = "w"});
  have_plan(1, 1);
  submit(1, 1);
  taken();
  worker_left(1);
  taken();
  advance(10ms);
  worker_exited("w", 11, {task_id(0)}, "segfault\n");
  const WorkerExitSnapshot exit = snapshot().exits.at(0);
  EXPECT_EQ(exit.worker, "w");
  EXPECT_EQ(exit.reason, "signal 11 (SIGSEGV)");
  EXPECT_EQ(exit.output, "segfault\n");
  ASSERT_EQ(exit.running.size(), 1u);
  EXPECT_EQ(exit.running[0].task, "square");
  EXPECT_EQ(exit.running[0].client, "c1");
  EXPECT_EQ(exit.running[0].number, 1u);
  EXPECT_FALSE(exit.back.has_value());
  advance(20ms);
  have_worker(2, {.name = "w"});
  taken();
  EXPECT_EQ(snapshot().exits.at(0).back, 30ms);
}

TEST_F(Loss, WithoutASupervisorIsShownToo) {
  have_worker(1, {.name = "w"});
  worker_left(1);
  EXPECT_EQ(snapshot().exits.at(0).reason, "connection lost");
}

TEST_F(Loss, IsPartOfTheStoryOfATaskThatFailsLater) {
  have_client(1);
  have_worker(1);
  have_plan(1, 1);
  submit(1, 1, "input");
  taken();
  worker_left(1);
  taken();
  have_worker(2);
  taken();
  advance(3s);
  finish(2, task_id(0), 2, Failure{FailureKind::kRaised, "std::runtime_error", "no", "square"}, 2s);
  taken();
  const ErrorSample error = snapshot().errors.at(0);
  ASSERT_EQ(error.deaths.size(), 1u);
  EXPECT_EQ(error.deaths[0].worker, "w1");
  EXPECT_EQ(error.deaths[0].reason, "connection lost");
  EXPECT_EQ(error.input_bytes, 5u);
  EXPECT_EQ(error.run, 2s);
  EXPECT_EQ(error.at - error.submitted, 3s);
  submit(1, 2);  // uses the same slot
  taken();
  finish(2, task_id(0, 2), 1, Failure{FailureKind::kRaised, "std::runtime_error", "no", "square"});
  taken();
  EXPECT_TRUE(snapshot().errors.at(1).deaths.empty());
}

}  // namespace
}  // namespace penstock::scheduler::testing
