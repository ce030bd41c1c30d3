// Penstock and its libraries leave the generator of rand() and random() to the program.
#include <gtest/gtest.h>

#include <cstdlib>
#include <penstock/penstock.hpp>

namespace penstock::generator_test {
namespace {

// Returns whether work() has neither drawn a number nor set the seed.
template <class Work>
bool leaves_generator(const Work& work) {
  std::srand(7);
  const int first = std::rand();
  std::srand(7);
  work();
  return std::rand() == first;
}

int one() { return 1; }

bool cluster_leaves_generator(Client::Workers mode) {
  return leaves_generator([mode] {
    const auto client = Client::local({.mode = mode, .workers = 2, .dashboard = false});
    client.wait_for_workers(2);
    Client::connect(client.address()).submit(one).get();
  });
}

TEST(Generator, StaysUnchangedWhileAClusterStartsAndClientsConnect) {
  EXPECT_TRUE(cluster_leaves_generator(Client::Workers::kProcesses));
  EXPECT_TRUE(cluster_leaves_generator(Client::Workers::kThreads));
}

TEST(Generator, StaysUnchangedInAWorkerProcessThatAcceptsConnections) {
  const auto client = Client::local({.workers = 1, .dashboard = false});
  EXPECT_TRUE(client.submit([] { return cluster_leaves_generator(Client::Workers::kThreads); }).get());
}

}  // namespace
}  // namespace penstock::generator_test
