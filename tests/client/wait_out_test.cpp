// ErrorPolicy::wait_out() on a gather().
#include <gmock/gmock.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <numeric>
#include <stdexcept>
#include <vector>

#include "tests/client/local_cluster_case.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock::waiting_gather_tests {
namespace {

using namespace std::chrono_literals;

// The service is down for every 50th element, until that element has tried three times. It refuses the element 7.
int from_service(int x, const std::string& folder) {
  if (x == 7) throw std::runtime_error("bad");
  if (x % 50 != 0) return x;
  const std::string attempts = folder + "/" + std::to_string(x);
  std::ofstream(attempts, std::ios::app) << '.';
  return std::filesystem::file_size(attempts) > 3 ? x : throw Unavailable("down");
}

struct WaitOutAfterScatter : LocalClusterCase {
  void expect_all_but_the_bad_one(const Stream<int>& gathered) {
    const Stream<Failure> errors;
    const auto failures = errors.sink_to_vector();
    const auto results =
        gathered.on_error(ErrorPolicy::wait_out(ErrorPolicy::dead_letter(errors), 5ms)).sink_to_vector();
    emit(1, 400);
    source.close();
    std::vector<int> expected(400);
    std::iota(expected.begin(), expected.end(), 1);
    std::erase(expected, 7);
    EXPECT_EQ(results.values(), expected);
    ASSERT_EQ(failures.values().size(), 1U);
    EXPECT_THAT(failures.values().front().message(), ::testing::HasSubstr("bad"));
  }

  const TempFolder folder;
};

TEST_F(WaitOutAfterScatter, KeepsTheOrderOfAMap) {
  expect_all_but_the_bad_one(scattered.map(uneven).map(from_service, folder.string()).map(uneven).gather());
}

TEST_F(WaitOutAfterScatter, CoversATaskThatIsNotTheLast) {
  expect_all_but_the_bad_one(scattered.map(from_service, folder.string()).with({.retries = 1}).map(uneven).gather());
}

TEST_F(WaitOutAfterScatter, CoversAFunctionBeforeAWindow) {
  const auto only = [](const std::vector<int>& window) { return window.front(); };
  expect_all_but_the_bad_one(scattered.map(from_service, folder.string()).sliding_window(1).map(only).gather());
}

TEST_F(WaitOutAfterScatter, CoversBatches) {
  const auto of_all = [](std::vector<int> batch, const std::string& place) {
    for (int& x : batch) x = from_service(x, place);
    return batch;
  };
  expect_all_but_the_bad_one(scattered.map_batches(of_all, {.size = 20}, folder.string()).gather());
}

TEST_F(WaitOutAfterScatter, EndsAtASignalWithoutSkippingTheElement) {
  const auto numbers = from_iterable(std::vector{1, 2, 3});
  const auto until_two = [](int x) { return x < 2 ? x : throw Unavailable("down"); };
  const auto gathered = numbers.scatter(client).map(until_two).gather();
  std::vector<int> results;
  gathered.on_error(ErrorPolicy::wait_out(ErrorPolicy::skip(), 1h)).sink([&results](int x) {
    results.push_back(x);
    std::raise(SIGINT);
  });
  EXPECT_NE(run(numbers), 0);
  EXPECT_EQ(results, std::vector{1});
}

TEST_F(WaitOutAfterScatter, StillRefusesToRetryOtherErrors) {
  EXPECT_THROW(scattered.map(uneven).gather().on_error(ErrorPolicy::wait_out(ErrorPolicy::retry(2))), Error);
}

}  // namespace
}  // namespace penstock::waiting_gather_tests
