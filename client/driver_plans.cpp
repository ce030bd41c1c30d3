// The part of the client's Driver that makes plans. Each plan has the tenant and the global variables of its time.
#include <algorithm>
#include <tuple>
#include <utility>

#include "client/driver.hpp"
#include "client/streams/emitted_globals.hpp"
#include "penstock/detail/fork.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/detail/tasks/task_context.hpp"
#include "penstock/error.hpp"
#include "proto/globals/fingerprint.hpp"
#include "proto/globals/instructions.hpp"

namespace penstock::client {
namespace {

using Depth = proto_globals::Watch::Depth;

constexpr std::chrono::seconds kLinger{2};

// The stages that every worker has only move values, so they need neither set-ups nor a process of their own.
bool runs_functions(const std::vector<detail::Stage>& stages) {
  return std::ranges::any_of(stages, [](const detail::Stage& stage) { return !stage.module.empty(); });
}

PlanNeeds needs_for(TenantPtr tenant) {
  if (tenant == nullptr) return {};
  std::vector<std::string> modules = tenant->modules();
  return {std::move(tenant), std::move(modules)};
}

}  // namespace

PlanNeeds Driver::needs_of(const std::vector<detail::Stage>& stages, const TaskOptions& options) {
  if (!runs_functions(stages)) return {};
  PlanNeeds needs = needs_for(tenants_.current());
  // Threads of this process need no values, but the key of a saved result does.
  if (options_.has_thread_workers && stages.front().saved.name.empty()) return needs;
  needs.watch = watches_.of(stages, !options.worker.empty());
  needs.snapshot = needs.watch->look(Depth::kTask);
  return needs;
}

void Driver::add_globals(SetUp& call, const proto_globals::Extents& extents) {
  const proto_globals::SnapshotPtr snapshot = watches_.add_set_up(call.stage, extents);
  call.stage.globals = snapshot->bytes;
  call.uses.push_back(snapshot);
  proto_globals::describe_values(*snapshot, [&call](std::string_view text) { call.values += text; });
}

detail::PlanPtr Driver::make_plan(std::vector<detail::Stage> stages, TaskOptions options) {
  PlanNeeds needs = needs_of(stages, options);
  needs.follows_set_ups = runs_functions(stages);
  return register_plan(std::move(stages), std::move(options), std::move(needs));
}

std::shared_ptr<const RegisteredPlan> Driver::register_plan(std::vector<detail::Stage> stages, TaskOptions options,
                                                            PlanNeeds needs) {
  PlanTerms terms{wire::label_of(stages), options.retries, options.pause,
                  options.timeout > Duration::zero() ? 1 : std::size_t{options.batch}};
  if (!stages.empty()) terms.node = stages.front().node;
  terms.is_built_in = !runs_functions(stages);
  terms.tenant = needs.tenant.get();
  if (needs.tenant) terms.set_up_bytes = needs.tenant->bytes();
  if (!options_.task_key.empty()) terms.account = detail::task_context().account;
  if (!options.worker.empty()) terms.worker = std::make_shared<const std::string>(options.worker);
  if (needs.snapshot && !options_.has_thread_workers) stages.front().globals = needs.snapshot->bytes;
  auto plan = std::make_shared<const RegisteredPlan>(PlanId{++last_plan_}, std::move(stages), std::move(options),
                                                     dropped_, std::move(needs));
  handle(PlanMade{plan->id, std::move(terms), plan});
  return plan;
}

// A stream keeps its plans for as long as it lives. After a set_up() or a change of a global variable, its tasks get a copy.
detail::PlanPtr Driver::plan_for_now(const detail::PlanPtr& plan) {
  const auto& first = static_cast<const RegisteredPlan&>(*plan);
  const PlanNeeds& needs = first.needs;
  const bool may_change =
      needs.watch && (needs.follows_set_ups ? !needs.watch->is_constant() : needs.watch->takes_functions());
  const auto has_tenant = [&](const PlanNeeds& of) { return !needs.follows_set_ups || tenants_.is_current(of.tenant); };
  if (!may_change && has_tenant(needs)) return nullptr;
  proto_globals::SnapshotPtr snapshot = needs.snapshot;
  if (may_change && needs.follows_set_ups) snapshot = detail::EmittedGlobals::snapshot_of(needs.watch);
  if (may_change && !needs.follows_set_ups) snapshot = needs.watch->look(Depth::kSmallVariables);
  const auto fits = [&](const PlanNeeds& of) { return has_tenant(of) && of.snapshot == snapshot; };
  if (fits(needs)) return nullptr;
  std::shared_ptr<const RegisteredPlan> old;  // destroyed after the lock is released
  {
    const detail::MutexLock lock(mutex_);
    if (first.successor && fits(first.successor->needs)) return first.successor;
  }
  PlanNeeds later = needs_for(needs.follows_set_ups ? tenants_.current() : needs.tenant);
  later.snapshot = std::move(snapshot);
  auto successor = register_plan(first.stages(), first.options(), std::move(later));
  const detail::MutexLock lock(mutex_);
  old = std::exchange(first.successor, successor);
  return successor;
}

detail::PlanPtr Driver::call_plan(const detail::TaskEntry& entry, const std::string& constants,
                                  const TaskOptions& options) {
  return call_plan({&entry, constants, options});
}

// If the first plan loaded Capstone, the new library would replace that plan and its measured run time.
void Driver::load_decoder() const {
  detail::check_cluster();
  if (!options_.has_thread_workers) proto_globals::decoder_problem();
}

detail::PlanPtr Driver::call_plan(const CallPlans::Call& call) {
  load_decoder();
  return find_call_plan(call, [&] {
    auto stage = detail::make_stage(*call.entry, std::string(call.constants));
    if (!stage.ok()) throw Error(std::string(stage.status().message()));
    return *std::move(stage);
  });
}

detail::PlanPtr Driver::find_call_plan(CallPlans::Call call, absl::FunctionRef<detail::Stage()> make_stage) {
  detail::check_cluster();
  bool is_new = false;
  const auto make = [&](const TaskOptions& with) -> detail::PlanPtr {
    is_new = true;
    const std::vector<detail::Stage> stages{make_stage()};
    return register_plan(stages, with, needs_of(stages, with));
  };
  detail::PlanPtr plan = call_plans_.find(call, make);
  const PlanNeeds& needs = static_cast<const RegisteredPlan&>(*plan).needs;
  if (!is_new && needs.watch && !needs.watch->is_constant() && !needs.watch->is_current(needs.snapshot, Depth::kTask)) {
    call.outdated = plan.get();
    plan = call_plans_.find(call, make);
  }
  // The plans of earlier calls would keep hundreds of old values.
  if (is_new && has_new_large_global_.exchange(false)) call_plans_.clear();
  return plan;
}

detail::PlanPtr Driver::brief_call_plan(const detail::TaskEntry& entry, const std::string& constants,
                                        const TaskOptions& options) {
  return lingering(call_plan({&entry, constants, options, true}));
}

detail::PlanPtr Driver::saved_call_plan(const detail::TaskEntry& entry, const std::string& constants,
                                        const TaskOptions& options, const detail::SavedAs& saved, bool is_brief) {
  load_decoder();
  std::string key;
  penstock::encode(std::tuple(reinterpret_cast<std::uintptr_t>(&entry), saved.name, saved.version, constants), key);
  const detail::PlanPtr plan = find_call_plan({nullptr, key, options, is_brief}, [&] {
    auto stage = detail::make_stage(entry, constants);
    if (!stage.ok()) throw Error(std::string(stage.status().message()));
    stage->saved = saved;
    stage->name = saved.name;
    return *std::move(stage);
  });
  return is_brief ? lingering(plan) : plan;
}

detail::PlanPtr Driver::lingering(const detail::PlanPtr& brief) {
  const auto plan = std::static_pointer_cast<const RegisteredPlan>(brief);
  plan->was_used = true;
  if (!plan->lingers.exchange(true)) linger(plan, false);
  return plan;
}

// Keeps the plan until it has had no other owner for a whole period. So a loop of submit() and get() keeps its objects.
void Driver::linger(std::shared_ptr<const RegisteredPlan> plan, bool was_idle) {
  remind(std::chrono::steady_clock::now() + kLinger, [this, plan = std::move(plan), was_idle](TimePoint) mutable {
    const bool is_idle = !plan->was_used.exchange(false) && plan.use_count() == 1;
    if (!is_idle || !was_idle) return linger(std::move(plan), is_idle);
    plan->lingers = false;
  });
}

detail::PlanPtr Driver::call_plan(const detail::Stage& named, const TaskOptions& options) {
  const std::string name = named.function + named.signature;
  return find_call_plan({nullptr, name, options}, [&] { return named; });
}

}  // namespace penstock::client
