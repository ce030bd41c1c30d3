// When several clients wait for the same workers, a client with many or long tasks must not starve the others. So each
// pool, which is a set of equal workers, shares the time of its threads by start-time fair queueing. A client with the
// weight 2 gets twice as much time as one with the weight 1. The Core asks FairShares whose task goes next.
//
// Each account has a virtual time, which advances by the run time of its tasks, divided by its weight. The account with
// the earliest time goes first. No account falls behind the clock of the pool, so an idle one saves up no credit.
//
// A task cannot be interrupted, so time alone would even out only over several *long* tasks, which take a second or more.
// For these, the threads count too. An account's long task goes first while the account is below its share of the
// threads. Beyond that share, it leaves the others the threads that they have just used, even if they have no waiting
// task at this instant, as a stream between two elements.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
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

// Keeps the virtual times and the threads of the accounts in one pool. A task pays its expected run time in begin(), and
// correct() settles the difference later. The clock of the pool never goes back.
class FairShares {
 public:
  // A task pays at most this when it starts, and the rest while it runs. A task that takes longer is long.
  static constexpr Duration kLargestAdvance = std::chrono::seconds(1);

  struct Share {
    double time = 0;           // The unit is virtual seconds.
    std::uint64_t served = 0;  // This was the value of `starts_` when its last task started.
    // The account's next task pays this time if its own run time is unknown.
    Duration last_run = kLargestAdvance;
    std::uint64_t long_tasks = 0;  // These occupy threads now.
    Duration used{};               // Its tasks have run for this time since the last review.
    // Its tasks have occupied this many threads before the last review. It is 0 if the account is not active.
    std::uint64_t threads = 0;
    double mean_threads = 0;  // This is the mean of the last few periods.
    std::uint32_t weight = 1;
    // Its time may be this far behind the clock, until it has caught up after a pause.
    double most_lag = 0;
  };

  // Accounts with lower ranks go first. If two have the same time, the one that has waited longer goes first.
  using Rank = std::pair<double, std::uint64_t>;
  Rank rank_of(const Account& account) const {
    const Share* const share = find(account);
    return share != nullptr ? Rank{std::max(share->time, clock_ - share->most_lag), share->served} : Rank{clock_, 0};
  }

  // Charges the account for a task that starts, and returns the time that it has paid. `expected` is the run time of
  // the task, or negative if that is unknown. A task that goes first because of its threads must not move the clock,
  // which would cancel the debt of its account.
  Duration begin(const Account& account, Duration expected, bool moves_clock = true) {
    Share& share = *share_of(account);
    share.time = std::max(share.time, clock_ - share.most_lag);
    if (share.time >= clock_ && moves_clock) {
      clock_ = share.time;
      share.most_lag = 0;
    }
    share.served = ++starts_;
    if (share.threads == 0) {
      share.threads = 1;
      active_weight_ += share.weight;
    }
    const Duration advance = std::min(expected >= Duration{0} ? expected : share.last_run, kLargestAdvance);
    charge(share, advance);
    return advance;
  }

  // Settles the account of a task that has paid for the time `paid`, but has run for the time `run`.
  void correct(const Account& account, Duration paid, Duration run) {
    Share& share = *share_of(account);
    charge(share, run - paid);
    if (run > Duration{0}) share.last_run = run;
  }

  const std::shared_ptr<Share>& share_of(const Account& account) {
    if (recent_share_ == nullptr || recent_client_ != account.client) look_up(account);
    return recent_share_;
  }

  // How another long task would fit into an account's share of the threads. That share is rarely a whole number.
  enum class Fit : std::uint8_t { kWhole, kPartly, kNot };
  // `rival` has a waiting task, so it counts even if it is not active.
  Fit fit_of(const Account& account, const Account& rival, std::uint64_t threads) const;
  // Returns whether the account may begin another long task.
  bool has_thread_for(const Account& account, std::uint64_t threads) const;

  bool has_several_accounts() const { return shares_.size() > 1; }
  // For an active account that has to pause. It claims its whole share until the next review. It also makes up for the
  // time that others get meanwhile, up to a second of each of so many threads.
  void claim_share(ClientId client, std::uint64_t threads);
  // Notes how many threads each account has used in this period, which has just ended.
  void review(Duration period);
  // Removes the accounts for which is_gone(client) is true.
  template <typename IsGone>
  void forget(IsGone is_gone) {
    std::erase_if(shares_, [&](const auto& share) { return is_gone(share.first); });
    recent_share_ = nullptr;
    sum_up_weights();
  }

 private:
  static void charge(Share& share, Duration time) {
    share.time += std::chrono::duration<double>(time).count() / share.weight;
    share.used += time;
  }
  const Share* find(const Account& account) const {
    const auto found = shares_.find(account.client);
    return found != shares_.end() ? found->second.get() : nullptr;
  }
  void look_up(const Account& account);
  void sum_up_weights();

  // A long task keeps its share, because it may outlast the pool.
  std::unordered_map<ClientId, std::shared_ptr<Share>> shares_;
  // Consecutive tasks mostly have the same account, so the last one that was looked up is kept.
  ClientId recent_client_{};
  std::shared_ptr<Share> recent_share_;
  double clock_ = 0;  // The last task has started at this virtual time.
  std::uint64_t starts_ = 0;
  std::uint64_t active_weight_ = 0;
};

}  // namespace penstock::scheduler
