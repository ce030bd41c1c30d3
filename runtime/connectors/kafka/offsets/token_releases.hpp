// Tokens of messages are released on any thread, while their OffsetTracker belongs to the loop. The tracker reads their
// counters by itself, so most releases need not tell it anything. This class passes on the two kinds that must.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "penstock/detail/mutex.hpp"
#include "runtime/graph/tokens/token_run.hpp"

namespace penstock::kafka {

// Wakes a source for a token that was not done, and for the next token after await_next(). It is thread-safe.
class TokenReleases final : public detail::TokenWatcher {
 public:
  // Has the lowest number of a token that was not done, for each sequence.
  using Failures = std::map<std::uint64_t, std::uint64_t>;

  void wake_with(std::function<void()> wake) {
    const detail::MutexLock lock(mutex_);
    wake_ = std::move(wake);
  }
  // Call it before you look at the tokens, so that no release is missed.
  void await_next() { is_awaited_ = true; }

  std::size_t wakes() const { return wakes_; }
  bool has_failures() const { return has_failures_; }
  Failures take_failures() {
    const detail::MutexLock lock(mutex_);
    has_failures_ = false;
    return std::exchange(failures_, {});
  }

  void released(detail::TokenRank rank, bool is_done) override {
    if (is_done && !(is_awaited_ && is_awaited_.exchange(false))) return;
    const detail::MutexLock lock(mutex_);
    if (!is_done) {
      std::uint64_t& lowest = failures_.try_emplace(rank.sequence, rank.number).first->second;
      lowest = std::min(lowest, rank.number);
      has_failures_ = true;
    }
    ++wakes_;
    wake_();
  }

 private:
  std::atomic<bool> is_awaited_{false};
  std::atomic<bool> has_failures_{false};
  std::atomic<std::size_t> wakes_{0};
  detail::Mutex mutex_;
  Failures failures_ PENSTOCK_GUARDED_BY(mutex_);
  std::function<void()> wake_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::kafka
