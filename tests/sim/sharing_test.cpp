// Draws clusters that two clients share, and checks in virtual time that each gets its part of the workers' time.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/support/simulation/world.hpp"

namespace penstock::simulation {
namespace {

constexpr std::chrono::seconds kSharedTime{30};
constexpr std::uint64_t kSharingSeeds = 12;

StreamSpec endless_stream(std::uint64_t number, const Function& function) {
  StreamSpec spec{.number = number, .elements = 1'000'000, .function = function, .modules = {"a"}};
  spec.terms.batch = 1;
  spec.window.elements = 100;
  spec.abandon_after = kSharedTime;
  return spec;
}

// Returns the number of tasks that the second client has finished.
std::uint64_t finished_beside(const Function& first, const Function& second, const std::vector<WorkerSpec>& workers,
                              std::uint64_t seed) {
  Scenario scenario{.typical_latency = std::chrono::microseconds(300),
                    .batch_limit = 1000,
                    .workers = workers,
                    .clients = {{endless_stream(1, first)}, {endless_stream(2, second)}},
                    .fault_time = kSharedTime,
                    .limit = std::chrono::minutes(10)};
  scenario.calm = true;
  World world(seed, {.scenario = scenario});
  std::uint64_t finished = 0;
  world.look_at(kSharedTime, [&](const scheduler::Snapshot& snapshot) {
    for (const scheduler::ClientSnapshot& client : snapshot.clients) {
      if (client.name == "client 2") finished = client.done;
    }
  });
  world.run();
  EXPECT_EQ(world.report().problem(), "");
  return finished;
}

// The simulated clients have the weights 2 and 3, so the second one should get 0.6.
TEST(SharingSimulation, GivesShortTasksTheirShareBesideLongOnesAndBesideTasksOfTasks) {
  for (std::uint64_t seed = 1; seed <= kSharingSeeds; ++seed) {
    Random random(seed);
    std::vector<WorkerSpec> workers(random.between(1, 3));
    double threads = 0;
    for (std::size_t i = 0; i < workers.size(); ++i) {
      workers[i] = {"w" + std::to_string(i), static_cast<std::uint32_t>(random.between(1, 3)), {"a"}};
      threads += workers[i].threads;
    }
    const Function slow{.salt = 2,
                        .mean_run = random.between(std::chrono::milliseconds(200), std::chrono::seconds(1)),
                        .ask_percent = seed % 2 == 0 ? 100U : 0U};
    const Function quick{.salt = 2, .mean_run = std::chrono::milliseconds(random.between(10, 30))};
    constexpr double kWithSlowInputs = 1.2;  // as in Function::run_time()
    const double each = kWithSlowInputs * std::chrono::duration<double>(quick.mean_run) / kSharedTime;
    const double share = static_cast<double>(finished_beside(slow, quick, workers, seed)) * each / threads;
    EXPECT_NEAR(share, 0.6, 0.12) << "seed " << seed;
  }
}

TEST(SharingSimulation, RunsTheTasksOfAStreamInTheirOrderOnOneThread) {
  for (std::uint64_t seed = 1; seed <= kSharingSeeds; ++seed) {
    StreamSpec stream{.number = 1,
                      .elements = 5000,
                      .function = {.salt = 2, .mean_run = std::chrono::microseconds(10 * seed)},
                      .modules = {"a"}};
    stream.window.elements = 500;
    stream.terms.batch = 1;
    Scenario scenario{.typical_latency = std::chrono::microseconds(300),
                      .batch_limit = 1000,
                      .workers = {{.name = "w", .threads = 1, .modules = {"a"}}},
                      .clients = {{stream}},
                      .fault_time = kSharedTime,  // then a second worker starts
                      .limit = std::chrono::minutes(10)};
    scenario.calm = true;
    World world(seed, {.scenario = scenario});
    int next = 0;
    int out_of_order = 0;
    world.look_at_inputs([&](const std::string& input) {  // such as "1/17...", for the element 17 of the stream 1
      if (std::stoi(input.substr(2)) != next++) ++out_of_order;
    });
    world.run();
    EXPECT_EQ(world.report().problem(), "") << "seed " << seed;
    EXPECT_EQ(next, 5000) << "seed " << seed;
    EXPECT_EQ(out_of_order, 0) << "seed " << seed;
  }
}

// Without a reservation, one of the two GPUs would always be in use.
TEST(SharingSimulation, RunsTasksThatNeedAllGpusBesideSmallOnes) {
  for (std::uint64_t seed = 1; seed <= kSharingSeeds; ++seed) {
    Random random(seed);
    const WorkerSpec worker{.name = "w", .threads = 4, .modules = {"a"}, .gpus = 2};
    const Function small{.salt = 2,
                         .mean_run = std::chrono::milliseconds(random.between(50, 300)),
                         .gpus = random.chance(50) ? 500 : 1000};
    const Function large{.salt = 2, .mean_run = std::chrono::milliseconds(100), .gpus = 2000};
    EXPECT_GE(finished_beside(small, large, {worker}, seed), 10U) << "seed " << seed;
  }
}

}  // namespace
}  // namespace penstock::simulation
