// Graphs of futures on a cluster of processes. The simulation tests random ones with faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <numeric>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <string>
#include <vector>

#include "tests/client/door.hpp"
#include "tests/support/logged_problems.hpp"

namespace penstock {
namespace {

// All graphs begin with a task that waits at a door, so their other tasks are sent before their inputs exist.
struct DependentFutures : testing::Test {
  static int successor(int x) { return x + 1; }
  static int total(const std::vector<int>& all) { return std::accumulate(all.begin(), all.end(), 0); }

  // The answer to a request shows that the scheduler has got the earlier messages.
  void open() const {
    client.published();
    door.open();
  }

  const Door door;
  const Client client = Client::local({.workers = 2, .threads = 1, .dashboard = false});
  const Future<int> root = client.submit(when_open, 1, door.name());
};

TEST_F(DependentFutures, RunAChainThatIsLongerThanTheSchedulerGetsAtOnce) {
  Future<int> last = root;
  for (int i = 0; i < 20'000; ++i) last = last.then(successor);
  open();
  EXPECT_EQ(last.get(), 20'001);
}

TEST_F(DependentFutures, TakeThousandsOfInputsAndTheSameOneManyTimes) {
  std::vector<Future<int>> inputs(5000, root);
  for (int i = 0; i < 5000; ++i) inputs.push_back(root.then(successor));
  const Future<int> sum = client.submit(total, inputs);
  open();
  EXPECT_EQ(sum.get(), 15'000);
}

TEST_F(DependentFutures, GetTheErrorOfTheirFirstFailedArgumentEvenIfAnotherFailsEarlier) {
  const auto fail = [](int /*x*/, const std::string& text) -> int { throw std::runtime_error(text); };
  const std::vector inputs{root.then(fail, std::string("the first")),
                           client.submit(fail, 0, std::string("the second"))};
  const Future<int> last = client.submit(total, inputs).then(successor);
  inputs[1].wait();
  open();
  EXPECT_THAT([&] { last.get(); }, testing::ThrowsMessage<TaskRaised>(testing::HasSubstr("the first")));
  EXPECT_THROW(last.retry(), Error);
  EXPECT_EQ(root.then(successor).get(), 2);
}

TEST_F(DependentFutures, AreCancelledOrMissTheirDeadlineWhileTheirInputRuns) {
  const Future<int> cancelled = root.then(successor);
  const Future<int> after_it = cancelled.then(successor);
  const Future<int> late = client.with({.deadline = std::chrono::milliseconds(20)}).submit(successor, root);
  const Future<int> sibling = root.then(successor);
  cancelled.cancel();
  EXPECT_THROW(after_it.get(), TaskCancelled);
  EXPECT_THROW(client.submit(successor, late).get(), TaskTimedOut);
  open();
  EXPECT_EQ(sibling.get(), 2);
}

TEST_F(DependentFutures, WaitForTheRetriesOfTheirInputs) {
  const auto flaky = [](int x) {
    if (x % 50 == 0 && this_task::attempt() == 1) throw std::runtime_error("not yet");
    return x + 1;
  };
  Future<int> last = root;
  for (int i = 0; i < 300; ++i) last = client.with({.retries = 1}).submit(flaky, last);
  open();
  EXPECT_EQ(last.get(), 301);
}

TEST_F(DependentFutures, BlameOnlyTheTaskOfAChainThatKillsItsWorkers) {
  const auto deadly = [](int x) {
    if (x == 100) _exit(3);
    return x + 1;
  };
  std::vector chain{root};
  while (chain.size() < 200) chain.push_back(chain.back().then(deadly));
  open();
  EXPECT_THROW(chain.back().get(), WorkerLost);
  EXPECT_EQ(chain[99].get(), 100);
}

TEST_F(DependentFutures, MixResultsOfAllSizesWithOtherArgumentsAndWithThoseOfAnotherClient) {
  const auto text = [](int x, std::size_t size) { return std::string(size, static_cast<char>('a' + x + size % 20)); };
  const auto concatenate = [](const std::vector<std::string>& parts, const std::string& own, int number) {
    return std::accumulate(parts.begin(), parts.end(), std::string()) + own + std::to_string(number);
  };
  const Client other = Client::connect(client.address());
  for (const std::size_t own_size : {0, 200'000}) {
    std::vector<Future<std::string>> parts;
    std::vector<std::string> right;
    for (const std::size_t size : {0, 100'001, 2002, 65'533, 100'004, 5}) {
      parts.insert(parts.end(), {root.then(text, size), client.scatter(text(2, size)), other.submit(text, 3, size)});
      right.insert(right.end(), {text(1, size), text(2, size), text(3, size)});
      parts.back().wait();
    }
    const std::string own(own_size, '-');
    const auto all = client.submit(concatenate, parts, own, root);
    open();
    EXPECT_TRUE(all.get() == concatenate(right, own, 1));
  }
}

TEST_F(DependentFutures, TakeMoreResultsThanTheSchedulerKeeps) {
  const auto block = [](int x) { return std::string(60'000, static_cast<char>(x)); };
  std::vector<Future<std::string>> blocks(2400);
  for (auto& each : blocks) each = root.then(block);
  const auto count = client.submit(
      [](const std::vector<std::string>& all) { return std::ranges::count(all, std::string(60'000, '\1')); }, blocks);
  const auto last = count.then([](std::ptrdiff_t right) { return right == 2400; });
  open();
  EXPECT_TRUE(last.get());
}

TEST_F(DependentFutures, TakeAnInputThatOnlySharedMemoryCanCarry) {
  const auto block = root.then([](int x) { return std::string(60'000, static_cast<char>(x)); });
  const auto count = client.submit([](const std::vector<std::string>& all) { return all.size(); },
                                   std::vector<Future<std::string>>(9000, block));
  open();
  EXPECT_EQ(count.get(), 9000U);
}

TEST_F(DependentFutures, CountTheResultsThatWaitForTheirLastInputAsMemory) {
  const LoggedProblems log;
  const Client small = Client::connect(client.address(), {.max_bytes = 1 << 20});
  const Future<int> first = small.submit(when_open, 1, door.name());
  std::vector<Future<std::string>> blocks(40);
  for (auto& each : blocks) each = first.then([](int /*x*/) { return std::string(50'000, 'x'); });
  const auto count = small.submit([](const std::vector<std::string>& all) { return all.size(); }, blocks);
  blocks.clear();
  open();
  EXPECT_EQ(count.get(), 40U);
  small.close();
  EXPECT_THAT(log.text, testing::HasSubstr("keep more than ClientOptions::max_bytes"));
}

TEST(DependentFuturesWithResources, MayNeedMoreAmountsThanTheSchedulerKnowsAtOnce) {
  const Door door;
  const Client client = Client::local({.workers = 1, .threads = 1, .resources = "memory=2000", .dashboard = false});
  Future<int> last = client.submit(when_open, 1, door.name());
  for (int i = 1; i <= 1500; ++i)
    last = client.with({.resources = "memory=" + std::to_string(i)}).submit([](int x) { return x + 1; }, last);
  client.published();
  door.open();
  EXPECT_EQ(last.get(), 1501);
}

}  // namespace
}  // namespace penstock
