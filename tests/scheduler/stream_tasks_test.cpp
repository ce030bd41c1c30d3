// The verdict and the figures of a stream, from the tasks that the core really has.
#include "tests/support/scheduler_core_fixture.hpp"

namespace penstock::scheduler::testing {
namespace {

using ::testing::Not;

class StreamTasks : public SchedulerCoreTest {
 protected:
  static constexpr std::int64_t kOneUnit = 1000;

  StreamTasks() { have_client(1); }

  void have_stream_plan(Resources resources = {}) {
    handle(PlanDefined{ClientId{1}, 1, "price", {"app"}, "price", "program", 0, std::move(resources), {"price"}, {2}});
  }

  void submit_tasks(std::uint64_t count, const std::string& pinned_to = "") {
    for (std::uint64_t i = 0; i < count; ++i) {
      handle(TaskSubmitted{ClientId{1}, ++last_task_, 1, absl::Cord("x"), "", pinned_to, !pinned_to.empty()});
      taken();
    }
  }

  // Reports scatter | price, whose in-flight limit is reached.
  StreamSnapshot report(std::uint64_t in_flight, const char* kind = "map") {
    GraphReport stream{1, "trips", std::vector<NodeReport>(2), {{1, 2}}};
    stream.nodes[0].id = 1;
    stream.nodes[0].kind = "scatter";
    stream.nodes[0].in_flight.used = stream.nodes[0].in_flight.limit = in_flight;
    stream.nodes[1].id = 2;
    stream.nodes[1].name = "price";
    stream.nodes[1].kind = kind;
    stream.nodes[1].on_workers = true;
    handle(StreamsReported{ClientId{1}, {stream}});
    return snapshot().streams.at(0);
  }

  std::uint64_t last_task_ = 0;
};

TEST_F(StreamTasks, WaitForWorkersOfTheirBuild) {
  have_worker(1, {.modules = {"old"}});
  have_stream_plan();
  submit_tasks(8);
  const StreamSnapshot stream = report(8);
  EXPECT_EQ(stream.verdict.words, "no worker has its code");
  EXPECT_THAT(stream.verdict.text, HasSubstr("trips is stopped: code not available: price belongs to program"));
  EXPECT_THAT(stream.verdict.text, HasSubstr("Start the workers with this build"));
  EXPECT_EQ(stream.in_flight.running, 0u);
  EXPECT_EQ(stream.in_flight.waiting, 8u);
  advance(11s);
  taken();
  for (int i = 0; i < 5; ++i) EXPECT_EQ(report(8).verdict.words, "no worker has its code") << "after they have failed";
}

TEST_F(StreamTasks, WaitForResourcesThatNoWorkerHas) {
  have_worker(1);
  have_stream_plan({{"gpu", kOneUnit}});
  submit_tasks(1);
  const StreamVerdict verdict = report(1).verdict;
  EXPECT_EQ(verdict.words, "no worker has its resources");
  EXPECT_THAT(verdict.text, HasSubstr("gpu=1"));
}

TEST_F(StreamTasks, WaitForResourcesThatAreInUse) {
  have_worker(1, {.threads = 4, .resources = {{"gpu", kOneUnit}}});
  have_stream_plan({{"gpu", kOneUnit}});
  submit_tasks(8);
  const StreamSnapshot stream = report(8);
  EXPECT_THAT(stream.verdict.text, HasSubstr("each task needs gpu=1, and these resources are in use"));
  EXPECT_EQ(stream.in_flight.running, 1u);
}

TEST_F(StreamTasks, WaitForTheFewWorkersOfTheirBuild) {
  have_worker(1);
  have_worker(2, {.modules = {"old"}});
  have_stream_plan();
  submit_tasks(8);
  EXPECT_THAT(report(8).verdict.text, HasSubstr("only 1 of 2 workers has the code"));
}

TEST_F(StreamTasks, WaitForTheWorkerToWhichTheyArePinned) {
  have_worker(1);
  have_worker(2);
  have_stream_plan();
  submit_tasks(8, "w2");
  EXPECT_THAT(report(8).verdict.text, HasSubstr("pinned to worker 'w2'"));
}

TEST_F(StreamTasks, AreTooFewForTheThreads) {
  have_worker(1, {.threads = 4});
  have_stream_plan();
  submit_tasks(1);
  EXPECT_THAT(report(1).verdict.text, HasSubstr("waits at its in-flight limit, while 3 of 4 worker threads are idle"));
}

TEST_F(StreamTasks, OfAnAccumulateRunOneAtATime) {
  have_worker(1, {.threads = 4});
  have_stream_plan();
  submit_tasks(1);
  EXPECT_THAT(report(16, "accumulate").verdict.text, HasSubstr("'price', which runs one task at a time"));
}

TEST_F(StreamTasks, KeepAllThreadsBusy) {
  have_worker(1, {.threads = 2});
  have_stream_plan();
  submit_tasks(8);
  EXPECT_THAT(report(8).verdict.text, HasSubstr("all of their threads are busy, mostly with 'price'"));
}

TEST_F(StreamTasks, WaitForThoseOfAnotherProgram) {
  have_worker(1);
  have_client(2);
  have_plan(2, 1);
  submit(2, 1);
  taken();
  have_stream_plan();
  submit_tasks(8);
  const StreamSnapshot stream = report(8);
  EXPECT_THAT(stream.verdict.text, HasSubstr("busy, mostly with other tasks"));
  EXPECT_THAT(stream.verdict.text, Not(HasSubstr("faster")));
  EXPECT_EQ(stream.in_flight.running, 0u);
}

// One of four threads runs a task of 7 s, whose figures arrive later than its outcome.
TEST_F(StreamTasks, CountAsBusyWhileTheyRun) {
  have_worker(1, {.threads = 4});
  have_stream_plan();
  submit_tasks(1);
  report(1);
  for (int second = 1; second <= 7; ++second) {
    advance(1s);
    handle(WorkerReported{WorkerId{1}, 0, 0, {{task_id(0), 1, 0, std::chrono::seconds(second)}}});
    if (second == 7) finish(1, task_id(0), 1, absl::Cord(), 7s);
    taken();
    EXPECT_NEAR(report(1).nodes[1].busy, 1, 0.001) << second;
  }
  advance(1s);
  handle(PlanMeasured{WorkerId{1}, snapshot().plans.at(0).id, {{1, 0, 1, 7'000'000'000}}});
  EXPECT_NEAR(report(1).nodes[1].busy, 2.0 / 3, 0.001) << "it ran in two of the last three seconds";
}

}  // namespace
}  // namespace penstock::scheduler::testing
