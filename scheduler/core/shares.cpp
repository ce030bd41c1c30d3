#include "scheduler/core/shares.hpp"

#include <cmath>
#include <optional>

namespace penstock::scheduler {
namespace {

// Each review moves the mean number of threads this far towards the latest one.
constexpr double kWeightOfReview = 0.25;

}  // namespace

FairShares::Fit FairShares::fit_of(const Account& account, const Account& rival, std::uint64_t threads) const {
  const auto weight_if_inactive = [this](const Account& any) {
    const Share* const share = find(any);
    return share == nullptr || share->threads == 0 ? any.weight : 0;
  };
  const Share* const own = find(account);
  const auto held = static_cast<double>(own != nullptr ? own->long_tasks : 0);
  const std::uint64_t all_weight =
      active_weight_ + weight_if_inactive(account) + (rival.client != account.client ? weight_if_inactive(rival) : 0);
  const double share = static_cast<double>(threads) * account.weight / static_cast<double>(all_weight);
  // Time is the better measure for an account that also has short tasks, because `held` leaves those out.
  const bool goes_by_time = own != nullptr && (own->mean_threads > share || own->last_run < kLargestAdvance);
  if (held + 1 <= share && !goes_by_time) return Fit::kWhole;
  return held < share ? Fit::kPartly : Fit::kNot;
}

// Each other account claims the threads that it has just used, but for its weight no more than this account has.
bool FairShares::has_thread_for(const Account& account, std::uint64_t threads) const {
  const Share* const own = find(account);
  if (own == nullptr || !has_several_accounts() || fit_of(account, account, threads) == Fit::kWhole) return true;
  const auto held = static_cast<double>(own->long_tasks);
  double taken = 0;
  double claimed = 0;
  for (const auto& [client, other] : shares_) {
    const auto long_tasks = static_cast<double>(other->long_tasks);
    taken += long_tasks;
    if (other.get() == own) continue;
    const double claim = std::min(static_cast<double>(other->threads), held * other->weight / own->weight);
    claimed += std::max(claim - long_tasks, 0.0);
  }
  return claimed == 0 || taken + claimed + 1 <= static_cast<double>(threads);
}

void FairShares::claim_share(ClientId client, std::uint64_t threads) {
  const auto found = shares_.find(client);
  if (found == shares_.end() || found->second->threads == 0) return;
  found->second->threads = std::max<std::uint64_t>(threads, 1);
  found->second->most_lag = std::chrono::duration<double>(kLargestAdvance).count() * static_cast<double>(threads);
}

void FairShares::review(Duration period) {
  std::optional<double> earliest;
  for (const auto& [client, share] : shares_) {
    const double used = std::chrono::duration<double>(std::exchange(share->used, {})) / period;
    constexpr double kMostThreads = 1e9;  // Run times come from workers, so they may be absurd.
    share->mean_threads += kWeightOfReview * (used - share->mean_threads);
    share->threads =
        std::max(static_cast<std::uint64_t>(std::ceil(std::clamp(used, 0.0, kMostThreads))), share->long_tasks);
    if (share->threads > 0) earliest = std::min(earliest.value_or(share->time), share->time);
  }
  clock_ = std::max(clock_, earliest.value_or(clock_));
  sum_up_weights();
}

void FairShares::look_up(const Account& account) {
  std::shared_ptr<Share>& share = shares_[account.client];
  if (share == nullptr) share = std::make_shared<Share>(Share{.weight = account.weight});
  recent_client_ = account.client;
  recent_share_ = share;
}

void FairShares::sum_up_weights() {
  active_weight_ = 0;
  for (const auto& [client, share] : shares_) active_weight_ += share->threads > 0 ? share->weight : 0;
}

}  // namespace penstock::scheduler
