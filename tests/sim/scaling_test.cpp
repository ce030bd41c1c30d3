// Runs `penstock-worker --workers 1..16 --leave-when-idle 60s` in virtual time, with a load that goes up and down.
#include <gtest/gtest.h>

#include <algorithm>
#include <iostream>
#include <vector>

#include "tests/support/simulation/world.hpp"

namespace penstock::simulation {
namespace {

using namespace std::chrono_literals;  // NOLINT

class ScalingSimulation : public ::testing::Test {
 protected:
  // Adds a stream. Without a period, it emits as fast as its in-flight limit allows.
  void add_load(Duration begin, std::uint64_t elements, Duration run, Duration mean_period = 0s) {
    streams_.push_back({.number = streams_.size() + 1,
                        .elements = elements,
                        .begin = begin,
                        .period = 2 * mean_period,
                        .function = {.mean_run = run},
                        .modules = {"a"}});
  }

  void run(std::chrono::seconds time) {
    const Scenario scenario{.typical_latency = 300us,
                            .batch_limit = 1000,
                            .launcher = {.min_workers = 1, .max_workers = 16, .leave_when_idle = 60s, .queue_time = 2s},
                            .clients = {streams_},
                            .fault_time = time,
                            .limit = 1s};
    World world(1, {.scenario = scenario});
    for (auto at = 0s; at < time; ++at) {
      world.look_at(at, [this](const scheduler::Snapshot& snapshot) {
        wanted_.push_back(snapshot.workers_wanted);
        present_.push_back(snapshot.workers.size());
      });
    }
    world.run();
    EXPECT_EQ(world.report().problem(), "");
    starts_ = world.launched();
    std::cout << starts_ << " workers were started in " << time.count() << " s\n";
  }

  std::vector<StreamSpec> streams_;
  std::vector<std::uint64_t> wanted_;   // by second
  std::vector<std::uint64_t> present_;  // by second
  std::uint64_t starts_ = 0;
};

TEST_F(ScalingSimulation, StartsEachWorkerOnceForEachWaveOfLoad) {
  for (const auto begin : {10s, 210s, 410s}) add_load(begin, 1200, 500ms);
  run(600s);
  for (const std::size_t begin : {10, 210, 410}) {
    EXPECT_EQ(wanted_[begin - 1], 1u);
    EXPECT_EQ(wanted_[begin + 2], 2u);
    EXPECT_EQ(present_[begin + 25], 16u);
    EXPECT_EQ(wanted_[begin + 80], 1u);
    EXPECT_EQ(present_[begin + 80], 16u);
    EXPECT_EQ(present_[begin + 140], 1u);
  }
  EXPECT_EQ(starts_, 1u + 3 * 15);
}

TEST_F(ScalingSimulation, KeepsItsWorkersBetweenBursts) {
  add_load(10s, 600, 500ms);
  for (auto begin = 60s; begin < 500s; begin += 30s) add_load(begin, 100, 500ms);
  run(600s);
  EXPECT_EQ(starts_, 16u);
}

TEST_F(ScalingSimulation, GivesWorkersBackWhileALightLoadContinues) {
  add_load(10s, 600, 500ms);
  add_load(10s, 3000, 20ms, 100ms);
  run(400s);
  EXPECT_EQ(present_[30], 16u);
  EXPECT_LE(present_[200], 4u);
  EXPECT_EQ(starts_, 16u);
}

TEST_F(ScalingSimulation, GrowsForShortTasksAlthoughFewOfThemAreInFlight) {
  add_load(10s, 20'000, 1ms);
  run(100s);
  EXPECT_GE(*std::max_element(present_.begin(), present_.end()), 4u);
}

}  // namespace
}  // namespace penstock::simulation
