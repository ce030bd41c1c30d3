// Tests what the worker core tells about tasks that still run, although the scheduler has forgotten them.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "worker/core/core.hpp"

namespace penstock::worker {
namespace {

// A worker with two threads. The first one runs the task 1, which has a GPU.
class UnwantedTask : public ::testing::Test {
 protected:
  UnwantedTask() {
    handle(Connected{});
    handle(PlanArrived{PlanId{1}});
    start(1, gpu_);
  }

  void handle(Event event) {
    std::vector<Action> out;
    now_ += std::chrono::seconds(1);
    core_.handle(std::move(event), now_, out);
    core_.check_invariants();
    for (const Action& action : out) {
      if (const auto* const begun = std::get_if<Execute>(&action)) threads_.push_back(begun->thread);
    }
  }
  void start(std::uint64_t id, AllocationPtr resources = nullptr) {
    handle(TaskArrived{.task = TaskId{id},
                       .attempt = 1,
                       .plan = PlanId{1},
                       .input = {},
                       .client = ClientId{7},
                       .resources = std::move(resources)});
  }

  AllocationPtr gpu_ =
      std::make_shared<const proto_resources::Allocation>(proto_resources::Allocation{{{"gpu", 1000}}});
  Core core_{{.threads = 2}};
  TimePoint now_;
  std::vector<std::uint32_t> threads_;  // of the tasks, in the order of their start
};

TEST_F(UnwantedTask, IsListedWithItsResourcesUntilItReturns) {
  handle(TasksCancelled{{TaskId{1}, TaskId{99}}});
  const Abandoned all = core_.abandoned(now_);
  EXPECT_EQ(all.counts, (AbandonedCounts{1, 1, 2}));
  EXPECT_EQ(all.tasks.at(0).resources, gpu_);
  EXPECT_EQ(all.tasks.at(0).client, ClientId{7});
  handle(ThreadFinished{threads_.at(0), "", {}});
  EXPECT_EQ(core_.abandoned_counts(), (AbandonedCounts{0, 0, 2}));
}

TEST_F(UnwantedTask, IsListedWithoutItsClientAfterAReconnect) {
  handle(Disconnected{});
  const Abandoned all = core_.abandoned(now_);
  EXPECT_EQ(all.tasks.at(0).resources, gpu_);
  EXPECT_EQ(all.tasks.at(0).client, ClientId{});
}

TEST_F(UnwantedTask, DelaysTheRestartOnlyForNeighboursThatBeganBeforeItWasCancelled) {
  start(2);
  handle(TasksCancelled{{TaskId{1}}});
  EXPECT_TRUE(core_.has_older_neighbour(threads_.at(0)));
  handle(ThreadFinished{threads_.at(1), "", {}});
  start(3);
  EXPECT_FALSE(core_.has_older_neighbour(threads_.at(0)));
}

}  // namespace
}  // namespace penstock::worker
