#include "scheduler/core/wording.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "scheduler/core/family.hpp"

namespace penstock::scheduler {
namespace {

constexpr std::size_t kLongestLabel = 1024;
constexpr std::size_t kMostNamedTasks = 10'000;
constexpr std::size_t kMostThreads = 1024;
constexpr std::uint32_t kMostWeight = 1000;
constexpr std::size_t kMostModulesNamed = 20;
constexpr std::size_t kMostResources = 100;
constexpr std::int64_t kMostOfResource = 1'000'000'000'000'000'000;  // in thousandths

// The signals that end programs, by their Linux numbers (the same on all workers' machines).
constexpr std::array<std::pair<int, const char*>, 16> kSignals{{{1, "SIGHUP"},
                                                                {2, "SIGINT"},
                                                                {3, "SIGQUIT"},
                                                                {4, "SIGILL"},
                                                                {5, "SIGTRAP"},
                                                                {6, "SIGABRT"},
                                                                {7, "SIGBUS"},
                                                                {8, "SIGFPE"},
                                                                {9, "SIGKILL"},
                                                                {11, "SIGSEGV"},
                                                                {13, "SIGPIPE"},
                                                                {14, "SIGALRM"},
                                                                {15, "SIGTERM"},
                                                                {24, "SIGXCPU"},
                                                                {25, "SIGXFSZ"},
                                                                {31, "SIGSYS"}}};
constexpr int kIllegalInstruction = 4;
constexpr int kKillSignal = 9;

std::string signal_text(int signal) {
  std::string text = "signal " + std::to_string(signal);
  for (const auto& [number, name] : kSignals) {
    if (number == signal) text += std::string(" (") + name + ")";
  }
  return text;
}

std::string named_module(std::string_view name, std::string_view build_id) {
  return shortened(name, kLongestName) + " (build " + short_build(build_id) + ")";
}

// Returns the name of a named task, or nothing for another module.
std::optional<std::string_view> task_name(std::string_view build_id) {
  if (!build_id.starts_with(kNamedTask)) return std::nullopt;
  return build_id.substr(kNamedTask.size());
}

// Returns the first names and the number of further ones.
std::string listed(const std::set<std::string>& names) {
  if (names.empty()) return "none";
  std::string text;
  std::size_t named = 0;
  for (const std::string& name : names) {
    if (named == kMostModulesNamed) {
      return text + " and " + std::to_string(names.size() - named) + " more";
    }
    text += (named++ == 0 ? "" : ", ") + name;
  }
  return text;
}

std::string modules_on_workers(const Pools& pools) {
  std::set<std::string> modules;
  pools.for_each_pool([&](const Pool& pool) {
    for (const ModuleInfo& module : pool.infos) {
      if (module.tasks > 0 && !task_name(module.build_id)) {
        modules.insert(named_module(module.name, module.build_id));
      }
    }
  });
  return listed(modules);
}

// Names a task that the plan calls by name and no worker has. Returns an empty string if there is none.
std::string missing_task_text(const Plan& plan, const Pools& pools) {
  std::set<std::string> there;
  pools.for_each_pool([&](const Pool& pool) {
    for (const ModuleInfo& module : pool.infos) {
      if (const auto name = task_name(module.build_id)) there.insert(shortened(*name, kLongestName));
    }
  });
  for (const std::string& module : plan.modules) {
    const auto name = task_name(module);
    if (!name || there.contains(std::string(*name))) continue;
    return "no task named " + in_quotes(*name) + " on the workers. Named tasks there: " + listed(there);
  }
  return "";
}

// Returns whether the byte continues a UTF-8 character.
bool is_bad_name(std::string_view name) { return name.empty() || name.size() > kLongestName; }

// Returns why they are refused, or an empty string.
std::string refusal_of(const Resources& resources, std::string_view whose) {
  if (resources.size() > kMostResources) return std::string(whose) + " may have at most 100 resources";
  for (const auto& [name, amount] : resources) {
    if (is_bad_name(name)) return "names of resources must have 1 to 256 bytes";
    if (amount <= 0 || amount > kMostOfResource) {
      return "the amount of the resource " + in_quotes(name) + " must be greater than 0 and at most 10^15";
    }
  }
  return "";
}

bool is_bad_module(const ModuleInfo& module) {
  return is_bad_name(module.build_id) || module.name.size() > kLongestName;
}

std::string in_seconds(Duration time) {
  const auto tenths = time / std::chrono::milliseconds(100);
  return std::to_string(tenths / 10) + (tenths < 100 ? "." + std::to_string(tenths % 10) : "") + " s";
}

}  // namespace

std::string short_build(std::string_view build_id) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (unsigned char byte : build_id.substr(0, 6)) {
    text += kDigits[byte >> 4];
    text += kDigits[byte & 15];
  }
  return text;
}

std::string cause_of_death(const WorkerExited* report) {
  if (report == nullptr) return "connection lost";
  std::string end =
      report->signal == 0 ? "exit code " + std::to_string(report->exit_code) : signal_text(report->signal);
  if (!report->setup.empty()) end += " in " + shortened(report->setup, 200);
  return report->reason.empty() ? end : end + ", because " + shortened(report->reason, 200);
}

std::string lines_of(const WorkerExited& report, TaskId task) {
  const auto own = report.outputs.find(task);
  return own != report.outputs.end() ? own->second : report.last_lines;
}

std::string share_memory_text() {
  return "each process has its own copy of models and broadcast values. If your functions are thread-safe, set "
         "ClientOptions::threads_per_process = 0, so that the threads of a worker share one copy";
}

std::string worker_lost_text(std::string_view worker, const Task& task, bool was_running, std::uint32_t deaths_before,
                             const WorkerExited* report, bool could_share_memory) {
  std::string text = "worker " + std::string(worker) + " died " +
                     (was_running ? "while running " : "before it had finished ") + *task.plan->label + ": " +
                     cause_of_death(report);
  if (was_running && deaths_before > 0) {
    text += ". " + std::to_string(deaths_before + 1) + " workers have died while running this task";
  }
  if (report == nullptr) return text;
  if (report->signal == kIllegalInstruction) text += ". The program may have been built for a newer CPU";
  // With a reason, the supervisor has killed the process, and sharing would not have helped.
  if (report->signal == kKillSignal && report->reason.empty() && could_share_memory)
    text += ". If the memory has run out: " + share_memory_text();
  if (!report->stack.empty()) text += "\n" + report->stack;
  std::string lines = lines_of(*report, task.id());
  // The output of the process may contain lines of other clients' tasks.
  const bool is_only_printer = report->printer == ClientId{} || report->printer == task.lane->account.client;
  if (!is_only_printer && !report->outputs.contains(task.id())) lines.clear();
  if (!lines.empty()) text += "\nLast lines of its output:\n" + lines;
  return text;
}

std::string broken_worker_text(std::string_view worker, std::string_view function, const FailureStreak& streak) {
  return "worker " + in_quotes(worker) + " is broken: it has failed " + counted(streak.failures, "task") + " of " +
         in_quotes(function) +
         " in a row, and such tasks succeed on other workers. It gets only trials until one succeeds. " +
         "Repair or stop it. Its last error: " + in_quotes(streak.error);
}

std::string interrupted_task_text(std::string_view function, unsigned times, Duration last_run,
                                  std::string_view worker) {
  return "a task of " + in_quotes(function) + " has begun " + std::to_string(times) +
         " times, and each time its worker was stopped or cut off first. It has just lost " + in_seconds(last_run) +
         " on " + in_quotes(worker) +
         ", and begins again. Let it call this_task::save(), divide it, or give the workers more time. If they have a "
         "time limit, tell them "
         "with --lifetime";
}

std::string longer_than_lifetimes_text(std::string_view function, Duration run, Duration most_time_left) {
  return "tasks of " + in_quotes(function) + " wait, because they probably need " + in_seconds(run) +
         " or more, and no worker has more than " + in_seconds(most_time_left) +
         " left. Start a new worker whose --lifetime is long enough, let the tasks call this_task::save(), or divide "
         "them";
}

std::string repeated_trials_text(std::string_view function, unsigned times, std::string_view worker,
                                 std::string_view error) {
  return "a task of " + in_quotes(function) + " has failed " + std::to_string(times) +
         " times without using a retry, because its workers may be broken. It waits for a better worker, and "
         "meanwhile begins again from time to time. Its last error, on " +
         in_quotes(worker) + ": " + in_quotes(error);
}

Failure cause_has_left(const Plan& plan) {
  return {FailureKind::kCancelled, "", "the program whose task has submitted it has left", *plan.label};
}

std::string full_store_text(std::string_view worker, std::string_view function) {
  return "worker " + in_quotes(worker) + " has no room for further large results, so those of " + in_quotes(function) +
         " are sent to the program and take memory there. Destroy futures when you have read them, submit fewer tasks "
         "at a time, or raise --max-value-bytes or --memory-limit of the workers";
}

WhyNobody why_no_code(const Plan& plan, const Pools& pools, const Advice& advice) {
  constexpr auto kKind = FailureKind::kCodeNotAvailable;
  if (plan.modules.empty()) return {kKind, "code not available: no worker runs the client's program", advice.no_code};
  if (std::string missing = missing_task_text(plan, pools); !missing.empty()) {
    return {kKind, std::move(missing), advice.no_code};
  }
  std::string text =
      "code not available: " + *plan.label + " belongs to " + named_module(plan.module_name, plan.modules.front());
  if (plan.modules.size() == 1) {
    text += ", which no worker has.";
  } else {
    text += " and also needs the builds";
    for (std::size_t i = 1; i < plan.modules.size() && i <= kMostModulesNamed; ++i) {
      text += (i == 1 ? " " : ", ") + short_build(plan.modules[i]);
    }
    text += ". No worker has all of them.";
  }
  return {kKind, text + " Modules with tasks on the workers: " + modules_on_workers(pools), advice.no_code};
}

std::string other_libraries_text(const Kit& had, const Kit& needed) {
  std::set<std::string> texts;
  for (const Version& library : needed.libraries) {
    if (conflict(had.libraries, {library}) == nullptr) continue;
    texts.insert(named_module(library.first, find_version(had.libraries, library.first)->second) +
                 " instead of build " + short_build(library.second));
  }
  return texts.empty() ? "" : listed(texts);
}

std::optional<WhyNobody> why_other_version(const Kit& had, const Plan& plan) {
  if (!has_all(had.modules, plan.kit.modules) || !covers(had.resources, plan.resources)) return std::nullopt;
  if (const Version* const task = conflict(had.signatures, plan.kit.signatures)) {
    return WhyNobody{FailureKind::kBadArguments,
                     "task " + in_quotes(task_name(task->first).value_or("")) +
                         " has a different signature on the workers: caller " + shortened(task->second, kLongestLabel) +
                         ", worker " + shortened(find_version(had.signatures, task->first)->second, kLongestLabel),
                     "Rebuild the task library or the caller."};
  }
  return WhyNobody{
      FailureKind::kCodeNotAvailable,
      "code not available: the workers for " + *plan.label + " have " + other_libraries_text(had, plan.kit),
      "Start workers with the same libraries."};
}

WhyNobody why_nobody(const Plan& plan, const Pools& pools, const Advice& advice) {
  const ModuleSet modules = make_module_set(plan.modules);
  std::set<std::string> there;  // the resources of workers with the code
  std::optional<WhyNobody> other_version;
  pools.for_each_pool([&](const Pool& pool) {
    if (!pool.kit.tenant.empty() && pool.kit.tenant != plan.kit.tenant) return;  // its parent stands for it
    if (!other_version && !suffices(pool.kit, plan.kit)) other_version = why_other_version(pool.kit, plan);
    if (has_all(pool.kit.modules, modules)) there.insert(in_words(pool.kit.resources));
  });
  if (other_version) return *other_version;
  if (there.empty()) return why_no_code(plan, pools, advice);
  return {FailureKind::kNoWorker,
          "no worker has the resources that the task needs: " + in_words(plan.resources) +
              ". Workers with its code have: " + listed(there),
          advice.no_resources};
}

WhyNobody why_too_wide(const Plan& plan, std::size_t most_threads, const Advice& advice) {
  return {FailureKind::kNoWorker,
          "the task needs " + counted(plan.kit.threads, "thread") +
              " of one worker (TaskOptions::threads), but no worker that can run it has more than " +
              std::to_string(most_threads),
          advice.no_threads};
}

std::string lost_client_text(std::string_view lost, std::size_t tasks, Duration time_left) {
  return "tasks wait for threads, which " + counted(tasks, "task") + " of the lost program " + in_quotes(lost) +
         " may hold for " + in_seconds(time_left) +
         " more, because it may only have lost its connection (penstock-scheduler --session-timeout)";
}

WhyNobody why_no_worker(std::string_view last_end, const Advice& advice) {
  std::string reason = "no worker is connected to the scheduler";
  if (!last_end.empty()) reason += " (worker " + std::string(last_end) + ")";
  return {FailureKind::kNoWorker, std::move(reason), advice.no_worker};
}

std::string no_such_worker_text(std::string_view name) {
  return "the task is pinned to worker " + in_quotes(name) +
         ", which is not connected to the scheduler or is leaving. Client::list_workers() returns the connected "
         "workers";
}

std::string only_worker_left_text(std::string_view name) {
  return "the task is pinned to worker " + in_quotes(name) + ", which is leaving";
}

std::string only_worker_ended_text(std::string_view name) {
  return "the task is pinned to worker " + in_quotes(name) + ", which has ended before the task could begin";
}

std::string pinned_with_resources_text() {
  return "a task that is pinned to one worker cannot request resources or threads. Set either TaskOptions::worker or "
         "TaskOptions::resources and threads";
}

std::string too_many_pinned_text(std::string_view worker, std::size_t tasks) {
  return "the task is pinned to worker " + in_quotes(worker) + ", which already has " + counted(tasks, "task") +
         ", its limit. Submit the task again when some of them are done";
}

std::string too_many_plans_text(std::size_t plans) {
  return "the scheduler has " + counted(plans, "plan") +
         ", its limit. A plan stays while it has tasks, or futures whose results are stored on workers. Destroy the "
         "futures that you do not need any more";
}

std::string unknown_plan_text(std::uint32_t plan) {
  return "plan " + std::to_string(plan) + " is not defined in this session; define it first";
}

std::string too_many_tasks_text(std::size_t limit) {
  return "this client has " + std::to_string(limit) +
         " unfinished tasks, the scheduler's limit for one client. Wait for results before you submit more tasks";
}

std::string refusal_of(const ClientJoined& joined) {
  if (is_bad_name(joined.name)) return "the client's name must have 1 to 256 bytes";
  if (joined.weight == 0 || joined.weight > kMostWeight) {
    return "the client's weight must be 1 to 1000, not " + std::to_string(joined.weight);
  }
  return "";
}

std::string refusal_of(const WorkerJoined& joined) {
  if (is_bad_name(joined.name)) return "the worker's name must have 1 to 256 bytes";
  if (joined.threads == 0 || joined.threads > kMostThreads) {
    return "a worker must have 1 to 1024 threads, not " + std::to_string(joined.threads);
  }
  const auto named = static_cast<std::size_t>(
      std::count_if(joined.modules.begin(), joined.modules.end(),
                    [](const ModuleInfo& module) { return task_name(module.build_id).has_value(); }));
  if (joined.modules.size() - named > kMostModules) {
    return "a worker may have at most 1000 modules, not " + std::to_string(joined.modules.size() - named);
  }
  if (named > kMostNamedTasks) {
    return "a worker may have at most 10000 named tasks, not " + std::to_string(named);
  }
  if (std::any_of(joined.modules.begin(), joined.modules.end(), is_bad_module)) {
    return "build-ids must have 1 to 256 bytes and names of modules at most 256";
  }
  for (const auto& [resource, units] : joined.units) {
    const auto is_bad = [](const auto& unit) {
      return is_bad_name(unit.first) || unit.second != proto_resources::kWhole;
    };
    const auto amount = joined.resources.find(resource);
    if (units.size() > proto_resources::kMostUnits || std::ranges::any_of(units, is_bad) ||
        amount == joined.resources.end() ||
        amount->second != static_cast<std::int64_t>(units.size()) * proto_resources::kWhole) {
      return "the resource " + in_quotes(resource) +
             " must have at most 1024 whole units, with names of 1 to 256 bytes";
    }
  }
  if (joined.resource_group.size() > kLongestName) return "names of groups must have at most 256 bytes";
  if (!joined.tenant.empty() && (!is_tenant_key(joined.tenant) || is_bad_name(joined.parent))) {
    return "an own process must name its tenant and its parent";
  }
  return refusal_of(joined.resources, "a worker");
}

std::string refusal_of_name(std::string_view name, std::string_view signature) {
  if (is_bad_name(name)) return "the name of a published value must have 1 to 256 bytes";
  if (signature.size() > kLongestLabel) return "signatures of published values may have at most 1024 bytes";
  return "";
}

std::string named(const ProgramOffer& offer) { return named_module(offer.name, offer.build_id); }

std::string refusal_of(const HostReported& reported) {
  if (is_bad_name(reported.name)) return "a host's name must have 1 to 256 bytes";
  if (reported.max_programs == 0) return "a host must accept at least one program";
  return "";
}

std::string refusal_of(const ProgramOffer& offer, std::uint64_t max_bytes) {
  constexpr std::size_t kSha256Bytes = 32;
  if (offer.sha256.size() != kSha256Bytes) return "its SHA-256 must have 32 bytes";
  if (is_bad_name(offer.build_id)) return "its build-id must have 1 to 256 bytes";
  if (is_bad_name(offer.name)) return "its name must have 1 to 256 bytes";
  if (offer.size == 0) return "it is empty";
  if (offer.size > max_bytes) {
    return "it has " + std::to_string(offer.size) + " bytes, and the scheduler takes at most " +
           std::to_string(max_bytes) + " (--max-program-bytes)";
  }
  return "";
}

std::string refusal_of(const PlanDefined& defined) {
  const auto& modules = defined.modules;
  if (modules.size() > kMostModules) return "the plan needs more than 1000 modules";
  if (std::any_of(modules.begin(), modules.end(), is_bad_name)) {
    return "the build-ids of a plan's modules must have 1 to 256 bytes";
  }
  if (defined.label.size() > kLongestLabel || defined.module_name.size() > kLongestLabel) {
    return "labels and module names of plans may have at most 1024 bytes";
  }
  if (defined.result_file.size() > kLongestName) return "the plan names an invalid file of results";
  if (!defined.tenant.empty() && !is_tenant_key(defined.tenant)) return "the plan names an invalid tenant";
  return refusal_of(defined.resources, "a task");
}

}  // namespace penstock::scheduler
