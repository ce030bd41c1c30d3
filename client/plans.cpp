#include "client/plans.hpp"

#include <algorithm>
#include <compare>
#include <limits>
#include <utility>

#include "penstock/detail/tasks/libraries.hpp"
#include "penstock/detail/tasks/task_host.hpp"

namespace penstock::client {
namespace {

constexpr std::size_t kRecent = 256;

}  // namespace

detail::PlanPtr CallPlans::find(const Call& call, Make make) {
  if (call.options.deadline) {  // each request may have another one
    TaskOptions shared = call.options;
    shared.deadline.reset();
    return find({call.entry, call.constants, shared, call.is_brief, 0, call.outdated}, make);
  }
  const detail::TaskContext& context = detail::task_context();
  constexpr int kHighest = std::numeric_limits<int>::max();
  if (context.host == nullptr) return find_exactly(call, make);
  TaskOptions higher = call.options;
  if (context.priority < kHighest) higher.priority = std::max(higher.priority, context.priority + 1);
  return find_exactly({call.entry, call.constants, higher, call.is_brief, context.account, call.outdated}, make);
}

void CallPlans::clear() {
  Plans old;  // destroyed after the lock is released
  const detail::MutexLock lock(mutex_);
  recent_.clear();
  old.swap(plans_);
}

detail::PlanPtr CallPlans::find_exactly(const Call& call, Make make) {
  const std::uint64_t libraries = detail::library_generation();
  detail::PlanPtr oldest;  // destroyed after the lock is released
  const detail::MutexLock lock(mutex_);
  if (!recent_.empty()) {  // most calls are like the one before
    const auto& [key, last] = *recent_.back();
    if (key.entry == call.entry && last.libraries == libraries && key.account == call.account &&
        last.recent.get() != call.outdated && key.constants == call.constants &&
        std::is_eq(key.options <=> call.options))
      return last.recent;
  }
  auto known = plans_.find(call);
  detail::PlanPtr plan = known != plans_.end() ? known->second.plan.lock() : nullptr;
  // With other libraries, other workers may match now.
  if (plan && (known->second.libraries != libraries || plan.get() == call.outdated)) {
    oldest = std::exchange(plan, nullptr);
    if (std::exchange(known->second.recent, nullptr)) recent_.erase(known->second.place);
  }
  if (!plan) {
    if (plans_.size() >= sweep_at_) {
      std::erase_if(plans_, [](const auto& one) { return one.second.plan.expired(); });
      sweep_at_ = std::max<std::size_t>(1024, 2 * plans_.size());
    }
    plan = make(call.options);
    known = plans_.try_emplace(Key{call.entry, std::string(call.constants), call.options, call.account}).first;
    known->second.plan = plan;
    known->second.libraries = libraries;
  }
  if (call.is_brief) return plan;
  Known& used = known->second;
  if (used.recent) {
    recent_.splice(recent_.end(), recent_, used.place);
    return plan;
  }
  used.recent = plan;
  used.place = recent_.insert(recent_.end(), known);
  if (recent_.size() > kRecent) {
    oldest = std::move(recent_.front()->second.recent);
    recent_.pop_front();
  }
  return plan;
}

}  // namespace penstock::client
