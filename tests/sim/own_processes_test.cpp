// Runs the scheduler's core in virtual time with supervisors that follow its orders, and with clients that have own
// processes or use the shared ones. Processes are killed and set_up() is called at random moments.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/support/simulation/shared_cluster.hpp"

namespace penstock::simulation::own_processes {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Machine = SharedCluster::Machine;
using Program = SharedCluster::Program;

std::vector<Machine> any_machines(Random& random) {
  std::vector<Machine> machines(random.between(1, 3));
  for (Machine& each : machines) each.threads = static_cast<std::uint32_t>(random.between(1, 4));
  return machines;
}

Program any_program(Random& random, bool has_own_processes) {
  return {.weight = static_cast<std::uint32_t>(random.between(1, 3)),
          .has_own_processes = has_own_processes,
          .threads_per_process = static_cast<std::uint32_t>(random.below(3)),
          .run = milliseconds(random.chance(50) ? random.between(8, 20) : random.between(50, 300))};
}

TEST(OwnProcessesSimulation, UsesAllThreadsAndKeepsTheSharesOfClients) {
  constexpr seconds kTime{20};
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    Random random(seed);
    const std::vector<Machine> machines = any_machines(random);
    SharedCluster cluster(seed, machines, {any_program(random, true), any_program(random, seed % 2 == 0)});
    cluster.run_for(kTime);
    const Program& first = cluster.programs()[0];
    const Program& second = cluster.programs()[1];
    const std::chrono::duration<double> used = first.used + second.used;
    double all_threads = 0;
    for (const Machine& each : machines) all_threads += each.threads;
    EXPECT_EQ(cluster.problem(), "") << "seed " << seed;
    EXPECT_GT(used / kTime / all_threads, 0.95) << "seed " << seed;
    EXPECT_NEAR(first.used / used, static_cast<double>(first.weight) / (first.weight + second.weight), 0.05)
        << "seed " << seed;
  }
}

TEST(OwnProcessesSimulation, StartsOnlyAsManyAsTheTasksNeed) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Program program = any_program(random, true);
    program.threads_per_process = 1;
    program.in_flight = static_cast<unsigned>(random.between(1, 20));
    SharedCluster cluster(seed, {{.threads = 16}}, {program});
    cluster.run_for(seconds(5));
    EXPECT_EQ(cluster.processes_of(0), std::min(program.in_flight, 16U));
    cluster.end();
    EXPECT_EQ(cluster.problem(), "");
  }
}

TEST(OwnProcessesSimulation, FinishesInFewerProcessesIfTheMemoryIsFull) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Program program = any_program(random, true);
    program.threads_per_process = 1;
    const auto room = static_cast<std::uint32_t>(random.between(1, 7));
    SharedCluster cluster(seed, {{.threads = 8, .room = room}}, {program});
    cluster.run_for(seconds(15));
    EXPECT_EQ(cluster.processes_of(0), room);
    EXPECT_NE(cluster.programs()[0].warnings.find("threads_per_process = 0"), std::string::npos);
    cluster.kill_process();
    cluster.end();
    EXPECT_EQ(cluster.problem(), "");
  }
}

TEST(OwnProcessesSimulation, ServesMoreClientsThanTheLimitOfTenants) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    const Program program{.has_own_processes = true, .threads_per_process = 1, .in_flight = 5};
    SharedCluster cluster(seed, any_machines(random), std::vector(10, program));
    cluster.run_for(seconds(10));
    for (const Program& each : cluster.programs()) EXPECT_GT(each.used, cluster.programs()[0].used / 2);
    cluster.end();
    EXPECT_EQ(cluster.problem(), "");
  }
}

TEST(OwnProcessesSimulation, RunsEachTaskWithItsOwnSettingsThroughKillsAndSetUps) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    const std::vector<Machine> machines = any_machines(random);
    SharedCluster cluster(seed, machines,
                          {any_program(random, true), any_program(random, true), any_program(random, false)});
    for (int step = 0; step < 20; ++step) {
      cluster.run_for(milliseconds(random.between(1, 400)));
      if (random.chance(70)) {
        cluster.kill_process();
      } else {
        cluster.set_up(random.below(3));
      }
    }
    cluster.end();
    EXPECT_EQ(cluster.problem(), "");
  }
}

}  // namespace
}  // namespace penstock::simulation::own_processes
