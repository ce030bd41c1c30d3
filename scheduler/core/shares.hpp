// When several clients wait for the same workers, a client with many or long tasks must not starve the others. So each
// pool, which is a set of equal workers, shares the time of its threads by start-time fair queueing. A client with the
// weight 2 gets twice as much time as one with the weight 1. The Core asks FairShares whose task goes next.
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

// Identifies the client that pays for a task. If a task submits further tasks, its own account pays for them too.
struct Account {
  ClientId client{};
  std::uint32_t weight = 1;
  bool shows_output = false;  // The client wants the lines that its tasks print.
  bool ends_tasks = false;    // The tasks belong to another client, but are cancelled when this one leaves.

  friend auto operator<=>(const Account&, const Account&) = default;
};

// Keeps the virtual times of the accounts in one pool, and ranks the accounts. A task pays its expected run time in
// begin(), and correct() settles the difference later. The clock of the pool never goes back.
class FairShares {
 public:
  // A task pays at most this when it starts, and the rest while it runs.
  static constexpr Duration kLargestAdvance = std::chrono::seconds(1);

  // Accounts with lower ranks go first. If two have the same time, the one that has waited longer goes first.
  using Rank = std::pair<double, std::uint64_t>;
  Rank rank_of(const Account& account) const {
    const auto found = shares_.find(account.client);
    if (found == shares_.end()) return {clock_, 0};
    return {std::max(found->second.time, clock_), found->second.served};
  }

  // Charges the account for a task that starts, and returns the time that it has paid. `expected` is the run time of
  // the task, or negative if that is unknown.
  Duration begin(const Account& account, Duration expected) {
    Share& share = shares_[account.client];
    clock_ = share.time = std::max(share.time, clock_);
    share.served = ++starts_;
    const Duration advance = std::min(expected >= Duration{0} ? expected : share.last_run, kLargestAdvance);
    share.time += virtual_time(account, advance);
    return advance;
  }

  // Settles the account of a task that has paid for the time `paid`, but has run for the time `run`.
  void correct(const Account& account, Duration paid, Duration run) {
    Share& share = shares_[account.client];
    share.time += virtual_time(account, run - paid);
    if (run > Duration{0}) share.last_run = run;
  }

  // Removes the accounts for which is_gone(client) is true.
  template <typename IsGone>
  void forget(IsGone is_gone) {
    std::erase_if(shares_, [&](const auto& share) { return is_gone(share.first); });
  }

 private:
  struct Share {
    double time = 0;           // The unit is virtual seconds.
    std::uint64_t served = 0;  // This was the value of `starts_` when its last task started.
    // The account's next task pays this time if its own run time is unknown.
    Duration last_run = kLargestAdvance;
  };

  static double virtual_time(const Account& account, Duration time) {
    return std::chrono::duration<double>(time).count() / account.weight;
  }

  std::unordered_map<ClientId, Share> shares_;
  double clock_ = 0;  // The last task has started at this virtual time.
  std::uint64_t starts_ = 0;
};

}  // namespace penstock::scheduler
