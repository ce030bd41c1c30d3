#include "worker/system/lifetime.hpp"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <thread>
#include <utility>

namespace penstock::worker {
namespace {

std::atomic<bool> has_sent_signal{false};

}  // namespace

void begin_lifetime(WorkerSettings& settings) {
  using std::chrono::steady_clock;
  constexpr std::chrono::milliseconds kLongest = std::chrono::years(100);
  const std::chrono::milliseconds lifetime = std::min(std::exchange(settings.lifetime, {}), kLongest);
  if (lifetime.count() == 0) return;
  settings.grace = std::min(settings.grace, lifetime / 10);
  const steady_clock::time_point leaves_at = steady_clock::now() + lifetime - settings.grace;
  settings.leaves_at = std::chrono::ceil<std::chrono::milliseconds>(leaves_at.time_since_epoch());
  std::thread([leaves_at] {
    std::this_thread::sleep_until(leaves_at);
    has_sent_signal = true;
    kill(getpid(), SIGTERM);
  }).detach();
}

bool is_stop_repeated(unsigned signals) { return signals > (has_sent_signal ? 2U : 1U); }

}  // namespace penstock::worker
