// Long chains of tasks, in which each task needs the result of the previous one.
#include <gtest/gtest.h>

#include <atomic>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <vector>

namespace penstock {
namespace {

constexpr int kLength = 100'000;

struct FutureChain : testing::Test {
  FutureChain() { built = false; }

  static Future<int> behind(Future<int> last) {
    for (int i = 0; i < kLength; ++i) last = last.then([](int x) { return x + 1; });
    return last;
  }
  // A task that fails after the chains have been submitted.
  Future<int> submit_failing() const {
    return client.submit([]() -> int {
      built.wait(false);
      throw std::runtime_error("no number");
    });
  }

  static inline std::atomic<bool> built{false};
  const Client client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 2, .dashboard = false});
};

TEST_F(FutureChain, EndsWithTheErrorOfItsFirstTask) {
  const auto fails = submit_failing();
  const auto cancelled = submit_failing();
  const auto last_of_failed = behind(fails);
  const auto last_of_cancelled = behind(cancelled);
  cancelled.cancel();
  built = true;
  built.notify_all();
  EXPECT_THROW(last_of_failed.get(), TaskRaised);
  EXPECT_THROW(last_of_cancelled.get(), TaskCancelled);
}

}  // namespace
}  // namespace penstock
