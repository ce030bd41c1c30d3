// Shares the time of a pool's threads among clients, by start-time fair queueing.
//
// Each account has a virtual time, which advances by the run time of its tasks, divided by its weight. The account with
// the earliest time goes first. No account falls behind the clock of the pool, so an idle one saves up no credit.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <unordered_map>
#include <utility>

#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// The client that pays for a task. For a task of a task, that is the client that has submitted the first one.
struct Account {
  ClientId client{};
  std::uint32_t weight = 1;
  bool shows_output = false;  // the client wants the lines that its tasks print
  bool ends_tasks = false;    // the tasks are those of another client, but are cancelled when this one leaves

  friend auto operator<=>(const Account&, const Account&) = default;
};

class Shares {
 public:
  // A task pays at most this when it starts, and the rest while it runs.
  static constexpr Duration kLargestAdvance = std::chrono::seconds(1);

  // Accounts with lower ranks go first. Of two with the same time, that is the one that has waited longer.
  using Rank = std::pair<double, std::uint64_t>;
  Rank rank_of(const Account& account) const {
    const auto found = shares_.find(account.client);
    if (found == shares_.end()) return {clock_, 0};
    return {std::max(found->second.time, clock_), found->second.served};
  }

  // A task starts. `expected` is its run time, or negative if that is unknown. Returns the time that was paid.
  Duration begin(const Account& account, Duration expected) {
    Share& share = shares_[account.client];
    clock_ = share.time = std::max(share.time, clock_);
    share.served = ++starts_;
    const Duration advance = std::min(expected >= Duration{0} ? expected : share.last_run, kLargestAdvance);
    share.time += virtual_time(account, advance);
    return advance;
  }

  // A task that has paid for the time `paid` has really run for the time `run`.
  void correct(const Account& account, Duration paid, Duration run) {
    Share& share = shares_[account.client];
    share.time += virtual_time(account, run - paid);
    if (run > Duration{0}) share.last_run = run;
  }

  template <typename IsGone>
  void forget(IsGone is_gone) {
    std::erase_if(shares_, [&](const auto& share) { return is_gone(share.first); });
  }

 private:
  struct Share {
    double time = 0;           // virtual seconds
    std::uint64_t served = 0;  // the number of its last start
    Duration last_run = kLargestAdvance;
  };

  static double virtual_time(const Account& account, Duration time) {
    return std::chrono::duration<double>(time).count() / account.weight;
  }

  std::unordered_map<ClientId, Share> shares_;
  double clock_ = 0;  // the virtual time at which the last task has started
  std::uint64_t starts_ = 0;
};

}  // namespace penstock::scheduler
