#include "scheduler/core/plan_table.hpp"

#include <penstock/detail/check.hpp>

namespace penstock::scheduler {

void Plan::measure(Duration run) {
  mean_run = measured ? mean_run + (run - mean_run) / 8 : run;
  measured = true;
}

Plan& PlanTable::intern(const PlanDefined& defined, const Owner& owner) {
  auto& plan = plans_[Key{defined.definition, defined.kit(), owner}];
  if (plan == nullptr) {
    plan = std::make_unique<Plan>();
    plan->id = PlanId{++made_};
    plan->slot = take_slot(*plan);
    plan->definition = defined.definition;
    plan->modules = defined.modules;
    plan->resources = defined.resources;
    plan->kit = defined.kit();
    plan->owner = owner;
    by_id_.emplace(plan->id, plan.get());
  }
  return *plan;
}

bool PlanTable::contains(const PlanDefined& defined, const Owner& owner) const {
  return plans_.contains(Key{defined.definition, defined.kit(), owner});
}

void PlanTable::erase(Plan& plan) {
  PENSTOCK_CHECK(plan.references == 0);
  by_id_.erase(plan.id);
  slots_[plan.slot] = nullptr;
  free_slots_.push_back(plan.slot);
  const Key key{plan.definition, plan.kit, plan.owner};
  PENSTOCK_CHECK(plans_.erase(key) == 1);
}

std::vector<const Plan*> PlanTable::by_id() const {
  std::vector<const Plan*> result;
  for (const auto& [id, plan] : by_id_) result.push_back(plan);
  return result;
}

Plan* PlanTable::find(PlanId id) const {
  const auto found = by_id_.find(id);
  return found != by_id_.end() ? found->second : nullptr;
}

std::uint32_t PlanTable::take_slot(Plan& plan) {
  if (free_slots_.empty()) {
    slots_.push_back(&plan);
    return static_cast<std::uint32_t>(slots_.size() - 1);
  }
  const std::uint32_t slot = free_slots_.back();
  free_slots_.pop_back();
  slots_[slot] = &plan;
  return slot;
}

}  // namespace penstock::scheduler
