// After an unreadable answer, a worker tries again.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "proto/values/value_reader.hpp"
#include "tests/support/garbage_server.hpp"
#include "tests/worker/fake_scheduler.hpp"
#include "worker/link.hpp"
#include "worker/supervisor/program_host.hpp"

namespace penstock::worker {
namespace {

using std::chrono::milliseconds;

std::unique_ptr<Link> link_to(const std::string& scheduler) {
  LinkOptions options;
  options.scheduler = scheduler;
  options.identity = {"w1", 1, 1000, true};
  options.policy.first_pause = milliseconds(5);
  options.policy.longest_pause = milliseconds(20);
  auto link = std::make_unique<Link>(std::move(options), std::make_shared<Driver>(CoreOptions{.threads = 1}));
  link->start();
  return link;
}

TEST(Garbage, DoesNotEndAWorker) {
  GarbageServer scheduler;
  const auto link = link_to(scheduler.address());
  EXPECT_TRUE(scheduler.wait_for_calls(5));
  EXPECT_FALSE(link->wait_until(std::chrono::steady_clock::now()));
}

TEST(Garbage, DoesNotEndAWorkerWhenTheSchedulerReportsIt) {
  FakeScheduler scheduler;
  scheduler.refuse_with({grpc::StatusCode::INVALID_ARGUMENT, "these bytes are no message"});
  const auto link = link_to(scheduler.address());
  EXPECT_TRUE(scheduler.refused.take());
  EXPECT_TRUE(scheduler.refused.take());
  scheduler.welcome_with(FakeScheduler::default_welcome());
  EXPECT_NE(scheduler.accept(), nullptr);
}

TEST(Garbage, DoesNotEndAHostOfPrograms) {
  GarbageServer scheduler;
  ProgramHostOptions options;
  options.worker.settings.scheduler = scheduler.address();
  options.worker.settings.name = "h1";
  options.longest_pause = milliseconds(20);
  ProgramHost host(std::move(options));
  host.start();
  EXPECT_TRUE(scheduler.wait_for_calls(5));
  EXPECT_FALSE(host.has_ended());
}

TEST(Garbage, IsNotAcceptedAsAValue) {
  GarbageServer worker;
  v1::KeptValue value;
  value.set_size(100);
  value.set_address(worker.address());
  EXPECT_FALSE(proto_values::ValueReader().read(value).ok());
}

}  // namespace
}  // namespace penstock::worker
