// map_batches() on a cluster.
#include <algorithm>
#include <csignal>
#include <numeric>

#include "tests/client/door.hpp"
#include "tests/client/local_cluster_case.hpp"
#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using matchers::ElementsAre;
using namespace std::chrono_literals;  // NOLINT: for tests

// Returns 100 * the size of the batch + the element.
std::vector<int> with_batch_size(const std::vector<int>& batch) {
  std::vector<int> results;
  for (const int x : batch) {
    if (x == -9) std::raise(SIGKILL);
    if (x == -8) throw Unavailable("down");
    if (x < 0) throw std::invalid_argument("negative");
    if (x != 0) results.push_back(100 * static_cast<int>(batch.size()) + x);
  }
  return results;
}

struct DistributedBatches : LocalClusterCase {
  // Returns the last two digits of the results.
  VectorSink<int> with_letters(const DistributedStream<int>& stream) {
    errors.sink([this](const Failure& failure) {
      letters.push_back(failure.node + " " + std::to_string(std::any_cast<int>(failure.element)));
    });
    return stream.gather()
        .on_error(ErrorPolicy::dead_letter(errors))
        .map([](int x) { return x % 100; })
        .sink_to_vector();
  }
  void emit_and_close(const std::vector<int>& elements) {
    for (const int x : elements) source.emit(x);
    source.close();
  }

  Stream<Failure> errors;
  std::vector<std::string> letters;
};

TEST_F(DistributedBatches, AreFullUntilTheEnd) {
  auto out = scattered.filter([](int x) { return x != 2; })
                 .map_batches(with_batch_size, {.size = 3, .timeout = 1h})
                 .gather()
                 .sink_to_vector();
  emit_and_close({1, 2, 3, 4, 5, 6, 7, 8});
  EXPECT_THAT(out.values(), ElementsAre(301, 303, 304, 305, 306, 307, 108));
}

TEST_F(DistributedBatches, LeaveAfterTheirTimeout) {
  auto out = scattered.map_batches(with_batch_size, {.size = 3, .timeout = 1ms}).gather().sink_to_vector();
  source.emit(1);
  source.drain();
  EXPECT_THAT(out.values(), ElementsAre(101));
}

TEST_F(DistributedBatches, MayBeLargerThanTheInFlightLimit) {
  auto large = scattered.map_batches(with_batch_size, {.size = 20'000, .timeout = 1h}).gather().sink_to_vector();
  auto limited = source.scatter(client)
                     .buffer(4)
                     .map_batches(with_batch_size, {.size = 50, .timeout = 1ms})
                     .gather()
                     .sink_to_vector();
  emit(1, 200);
  source.close();
  EXPECT_EQ(large.values().back(), 20'200);
  EXPECT_EQ(limited.values().size(), 200U);
}

TEST_F(DistributedBatches, KeepTheOrderOfManyElements) {
  const auto same = [](const std::vector<int>& batch) { return batch; };
  auto out = scattered.map([](int x) { return x + 1; })
                 .map_batches(same, {.size = 64})
                 .map([](int x) { return x - 1; })
                 .gather()
                 .sink_to_vector();
  std::vector<int> all(30'000);
  std::iota(all.begin(), all.end(), 0);
  emit_and_close(all);
  EXPECT_EQ(out.values(), all);
}

TEST_F(DistributedBatches, AreSplitUntilOnlyTheBadElementsFail) {
  const auto checked = scattered.map([](int x) { return x == 50 ? throw std::invalid_argument("earlier") : x; });
  auto out = with_letters(
      checked.map_batches(with_batch_size, {.size = 8, .timeout = 1h}).named("sizes").map([](int x) { return x; }));
  emit_and_close({1, -2, 3, 50, 4, 0, 6, -7, 8, 9});
  EXPECT_THAT(out.values(), ElementsAre(1, 3, 4, 6, 8, 9));
  EXPECT_THAT(letters, ElementsAre("sizes -2", "gather 50", "sizes 0", "sizes -7"));
}

TEST_F(DistributedBatches, AreSplitIfTheyKillWorkers) {
  const Client alone = Client::local({.workers = 2, .threads = 1, .dashboard = false});
  auto out = with_letters(source.scatter(alone).map_batches(with_batch_size, {.size = 4, .timeout = 1h}));
  emit_and_close({1, 2, -9, 4, 5});
  EXPECT_THAT(out.values(), ElementsAre(1, 2, 4, 5));
  EXPECT_THAT(letters, ElementsAre("map_batches -9"));
}

TEST_F(DistributedBatches, FailAsAWholeAfterAnOutage) {
  auto out = with_letters(scattered.map_batches(with_batch_size, {.size = 2, .timeout = 1h}));
  EXPECT_THROW(emit_and_close({1, -8, 3}), TaskRaised);
  EXPECT_THAT(out.values(), ElementsAre(3));
  EXPECT_TRUE(letters.empty());
}

TEST_F(DistributedBatches, RetryABadElement) {
  const auto second_attempt = [](const std::vector<int>& batch) {
    return this_task::attempt() > 1 ? batch : throw std::runtime_error("busy");
  };
  auto out = with_letters(scattered.map_batches(second_attempt, {.size = 2, .timeout = 1h}).with({.retries = 1}));
  emit_and_close({1, 2});
  EXPECT_THAT(out.values(), ElementsAre(1, 2));
}

TEST_F(DistributedBatches, RunAtTheSameTimeAndTakeLargeValues) {
  const Door first, second;
  const auto sizes = [](const std::vector<std::string>& batch, const std::string& a, const std::string& b) {
    std::vector<int> results;
    for (const std::string& text : batch)
      results.push_back(when_open(static_cast<int>(text.size() >> 20), batch[0].size() == 1 << 20 ? a : b));
    return results;
  };
  auto out = scattered.map([](int x) { return std::string(static_cast<std::size_t>(x) << 20, 'x'); })
                 .map_batches(sizes, {.size = 2, .timeout = 1h}, first.name(), second.name())
                 .gather()
                 .sink_to_vector();
  emit(1, 4);
  EXPECT_TRUE(first.is_reached() && second.is_reached());
  first.open();
  second.open();
  source.drain();
  EXPECT_THAT(out.values(), ElementsAre(1, 2, 3, 4));
}

}  // namespace
}  // namespace penstock
