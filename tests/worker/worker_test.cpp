#include <penstock/worker.hpp>

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "penstock/this_task.hpp"
#include "proto/values/value_reader.hpp"
#include "tests/worker/fake_scheduler.hpp"
#include "worker/worker_parts.hpp"

namespace penstock {
namespace {

using std::chrono::milliseconds;
using worker::FakeScheduler;
using worker::kPatience;

class EmbeddedWorker : public ::testing::Test {
 protected:
  void start(worker::PlanFunction function, WorkerOptions options = {}) {
    options.name = "embedded";
    options.threads = 1;
    worker::WorkerParts parts;
    parts.channel = scheduler_.in_process_channel();
    parts.bind = [function](auto) { return function; };
    worker_ = std::make_unique<Worker>(std::move(options), parts);
    worker_->start();
    session_ = scheduler_.accept();
    session_->define();
  }
  static worker::Result echo(std::string_view input) { return std::string(input); }
  // Returns the location of the next outcome's value.
  v1::KeptValue kept() {
    const auto outcomes = session_->outcomes(1);
    EXPECT_EQ(outcomes.size(), 1u);
    v1::KeptValue value;
    EXPECT_TRUE(!outcomes.empty() && outcomes[0].kept() && value.ParseFromString(outcomes[0].value()));
    return value;
  }

  FakeScheduler scheduler_;
  std::unique_ptr<Worker> worker_;
  std::shared_ptr<worker::FakeSession> session_;
};

TEST_F(EmbeddedWorker, RunsTasksUntilItIsStopped) {
  start(echo);
  session_->run(1, 3, "x");
  EXPECT_EQ(session_->outcomes(3).size(), 3u);
  EXPECT_FALSE(worker_->wait_for(milliseconds(0)));
  EXPECT_TRUE(worker_->stop());
  EXPECT_EQ(worker_->wait().reason, WorkerEnd::Reason::kStopped);
  EXPECT_TRUE(session_->wait_until_closed());
}

// After a short task, the only thread of a worker waits in the poller.
TEST_F(EmbeddedWorker, RunsSingleTasksInTwoSessionsAndStopsWhileItWaitsForMore) {
  start(echo);
  const auto run_one_by_one = [this] {
    for (std::uint64_t task = 1; task <= 20; ++task) {
      session_->run(task, 1, "x");
      ASSERT_EQ(session_->outcomes(1).size(), 1u);
    }
  };
  run_one_by_one();
  session_->cut();
  session_ = scheduler_.accept();
  session_->define();
  run_one_by_one();
  EXPECT_TRUE(worker_->stop());
}

TEST_F(EmbeddedWorker, HearsACancellationWhileItRunsATaskThatItsThreadHasRead) {
  std::promise<void> has_begun;
  start([&has_begun](std::string_view input) -> worker::Result {
    if (input != "long") return "";
    std::promise<void> stopped;
    const std::stop_callback on_stop(this_task::stop_token(), [&stopped] { stopped.set_value(); });
    has_begun.set_value();
    stopped.get_future().wait();
    return "";
  });
  for (std::uint64_t task = 1; task <= 20; ++task) {
    session_->run(task, 1, "short");
    ASSERT_EQ(session_->outcomes(1).size(), 1u);
  }
  session_->run(21, 1, "long");
  has_begun.get_future().wait();
  v1::WorkerInbox inbox;
  inbox.add_cancels(21);
  session_->send(inbox);
  session_->run(22, 1, "short");
  std::vector<v1::TaskDone> outcomes = session_->outcomes(1);
  if (!outcomes.empty() && outcomes.back().task() != 22) outcomes = session_->outcomes(1);
  ASSERT_FALSE(outcomes.empty());
  EXPECT_EQ(outcomes.back().task(), 22u);
}

// Larger than a result that is sent with its outcome.
const std::string kLarge(proto_limits::kMaxInlineBytes + 1, 'x');

TEST_F(EmbeddedWorker, LetsOthersReadALargeResultFromMemoryAndOverTheNetwork) {
  start(echo);
  session_->run(1, 1, kLarge);
  v1::KeptValue value = kept();
  EXPECT_EQ(value.worker(), "embedded");
  proto_values::ValueReader reader;
  auto read = reader.read(value);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->view, kLarge);
  value.clear_memory();
  read = reader.read(value);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->view, kLarge);
}

TEST_F(EmbeddedWorker, InsertsAStoredResultIntoTheInputOfAnotherTask) {
  start([](std::string_view input) -> worker::Result {
    return input.size() < kLarge.size() ? kLarge : "the input ends with " + std::string(input.substr(kLarge.size()));
  });
  session_->run(1, 1, "x");
  v1::KeptInputs inputs;
  *inputs.add_inputs()->mutable_value() = kept();
  v1::WorkerInbox inbox;
  v1::Run& run = *inbox.add_runs();
  run.set_task(2);
  run.set_attempt(1);
  run.set_plan(1);
  run.set_input("tail");
  run.set_kept(inputs.SerializeAsString());
  session_->send(inbox);
  EXPECT_EQ(session_->outcomes(1).at(0).value(), "the input ends with tail");
}

TEST_F(EmbeddedWorker, FreesAStoredResultWhenTheSchedulerSaysSo) {
  start(echo);
  session_->run(1, 1, kLarge);
  v1::KeptValue value = kept();
  value.clear_memory();
  v1::WorkerInbox inbox;
  v1::ValueName& name = *inbox.add_free();
  name.set_task(1);
  name.set_attempt(1);
  session_->send(inbox);
  session_->run(2, 1, "x");  // uses the same connection, so the first message has been read when this task is done
  EXPECT_EQ(session_->outcomes(1).size(), 1u);
  EXPECT_TRUE(absl::IsNotFound(proto_values::ValueReader().read(value).status()));
}

TEST_F(EmbeddedWorker, AnIdleThreadDoesNotKeepAFreedResultInMemory) {
  start(echo);
  session_->run(1, 1, kLarge);
  const v1::KeptValue value = kept();
  v1::WorkerInbox inbox;
  v1::ValueName& name = *inbox.add_free();
  name.set_task(1);
  name.set_attempt(1);
  session_->send(inbox);
  EXPECT_TRUE(becomes_true([&] { return !proto_values::ValueReader().read(value).ok(); }));
}

TEST_F(EmbeddedWorker, SendsALargeResultWithItsOutcomeIfItMayStoreNothing) {
  start(echo, {.max_value_bytes = 0});
  session_->run(1, 1, kLarge);
  const auto outcomes = session_->outcomes(1);
  ASSERT_EQ(outcomes.size(), 1u);
  EXPECT_FALSE(outcomes[0].kept());
  EXPECT_EQ(outcomes[0].value(), kLarge);
}

TEST_F(EmbeddedWorker, ItsValuesCannotBeReadAfterItWasDestroyed) {
  start(echo);
  session_->run(1, 1, kLarge);
  const v1::KeptValue value = kept();
  EXPECT_TRUE(worker_->stop()) << "no task is running, although nobody fetches the value within the grace";
  worker_.reset();
  EXPECT_FALSE(proto_values::ValueReader().read(value).ok());
}

TEST_F(EmbeddedWorker, StopsInTimeAlthoughAFunctionIsStuck) {
  auto go = std::make_shared<std::promise<void>>();
  std::promise<void> inside;
  start([&inside, gate = go->get_future().share()](std::string_view) -> worker::Result {
    inside.set_value();
    gate.wait();
    return "";
  });
  session_->run(1, 1, "x");
  inside.get_future().wait();
  EXPECT_FALSE(worker_->stop(milliseconds(50)));
  EXPECT_TRUE(session_->wait_until_closed());
  go->set_value();
  EXPECT_TRUE(worker_->stop(kPatience));
}

TEST_F(EmbeddedWorker, EndsByItselfWhenItIsRefused) {
  scheduler_.refuse_with({grpc::StatusCode::UNAUTHENTICATED, "no token"});
  Worker refused({.scheduler = scheduler_.address()});
  refused.start();
  const auto end = refused.wait_for(kPatience);
  ASSERT_TRUE(end);
  EXPECT_EQ(end->reason, WorkerEnd::Reason::kRefused);
  EXPECT_EQ(end->text, "no token");
}

TEST_F(EmbeddedWorker, EndsAfterTheReconnectTimeout) {
  Worker lonely({.scheduler = "127.0.0.1:1", .reconnect_timeout = milliseconds(200)});
  lonely.start();
  const auto end = lonely.wait_for(kPatience);
  ASSERT_TRUE(end);
  EXPECT_EQ(end->reason, WorkerEnd::Reason::kAbandoned);
  EXPECT_TRUE(end->text.starts_with("no scheduler at 127.0.0.1:1 for 0.2 s: ")) << end->text;
}

TEST_F(EmbeddedWorker, StopsWithoutHavingStarted) {
  Worker idle({.scheduler = scheduler_.address()});
  EXPECT_TRUE(idle.stop());
  EXPECT_FALSE(idle.name().empty());
  EXPECT_GE(idle.threads(), 1u);
}

}  // namespace
}  // namespace penstock
