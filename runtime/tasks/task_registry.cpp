#include <algorithm>
#include <map>
#include <mutex>
#include <shared_mutex>
#include <stdexcept>
#include <unordered_map>
#include <utility>

#include "absl/status/status.h"
#include "penstock/detail/codec/exception_codec.hpp"
#include "penstock/detail/tasks/batch_task.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/detail/tasks/module.hpp"
#include "penstock/detail/tasks/registration.hpp"
#include "penstock/detail/tasks/shared_values.hpp"
#include "penstock/detail/tasks/task_context.hpp"
#include "penstock/detail/tasks/value.hpp"
#include "penstock/error.hpp"
#include "penstock/task.hpp"

namespace penstock::detail {

namespace {

struct EntryLocation {
  std::string build_id;
  std::uint64_t offset = 0;
  std::string module;
  std::string signature;
};

// All task entries of this process. Entries register before main(), while the dynamic linker holds a lock. So their
// modules and signatures are looked up later, when they are first needed.
class TaskTable {
 public:
  void add(const TaskEntry* entry) {
    const std::unique_lock lock(mutex_);
    unlocated_.push_back(entry);
  }

  void remove(const TaskEntry* entry) {
    const std::unique_lock lock(mutex_);
    std::erase(unlocated_, entry);
    const auto it = locations_.find(entry);
    if (it == locations_.end()) return;
    by_location_.erase({it->second.build_id, it->second.offset});
    locations_.erase(it);
  }

  // Calls a function in the module of `entry`, so that module must stay loaded during the call.
  std::optional<EntryLocation> location(const TaskEntry* entry) {
    locate_all();
    {
      const std::shared_lock lock(mutex_);
      const auto it = locations_.find(entry);
      if (it == locations_.end()) return std::nullopt;
      if (!it->second.signature.empty()) return it->second;
    }
    std::string signature = entry->signature();
    const std::unique_lock lock(mutex_);
    const auto it = locations_.find(entry);
    if (it == locations_.end()) return std::nullopt;
    it->second.signature = std::move(signature);
    return it->second;
  }

  const TaskEntry* find(const std::string& build_id, std::uint64_t offset) {
    locate_all();
    const std::shared_lock lock(mutex_);
    const auto it = by_location_.find({build_id, offset});
    return it == by_location_.end() ? nullptr : it->second;
  }

  // If a name is registered several times, the oldest registration counts.
  void add_name(const std::string& name, const NamedEntries& entries) {
    const std::unique_lock lock(mutex_);
    named_[name].push_back(entries);
  }
  void remove_name(const std::string& name, const NamedEntries& entries) {
    const std::unique_lock lock(mutex_);
    auto& all = named_[name];
    std::erase_if(all, [&](const NamedEntries& one) { return one.call == entries.call; });
    if (all.empty()) named_.erase(name);
  }
  const TaskEntry* find_named(const std::string& name, std::uint64_t form) {
    const std::shared_lock lock(mutex_);
    const auto found = named_.find(name);
    if (found == named_.end()) return nullptr;
    const NamedEntries& entries = found->second.front();
    return form == static_cast<std::uint64_t>(NamedForm::kMap) ? entries.map : entries.call;
  }
  std::vector<std::string> names() {
    const std::shared_lock lock(mutex_);
    std::vector<std::string> names;
    for (const auto& [name, entries] : named_) names.push_back(name);
    return names;
  }

  std::vector<Module> modules() {
    locate_all();
    const std::shared_lock lock(mutex_);
    std::map<std::string, Module> modules;
    for (const auto& [entry, location] : locations_) {
      if (location.build_id.empty()) continue;
      Module& module = modules[location.build_id];
      module.build_id = location.build_id;
      module.name = location.module;
      ++module.tasks;
    }
    std::vector<Module> out;
    for (auto& [build_id, module] : modules) out.push_back(std::move(module));
    for (const auto& [name, entries] : named_) {
      out.push_back({module_of_name(name), "task " + name, 1, entries.front().call->signature()});
    }
    return out;
  }

 private:
  // Uses only the address of the entry, because another thread may have unloaded its module.
  static EntryLocation locate(const TaskEntry* entry) {
    EntryLocation location;
    if (const std::optional<LoadedModule> module = module_of(entry)) {
      location.build_id = module->build_id;
      location.module = module->name;
      location.offset = reinterpret_cast<std::uintptr_t>(entry) - module->base;
    }
    return location;
  }

  // Looks up modules without our lock, because that takes a lock of the dynamic linker.
  void locate_all() {
    std::vector<const TaskEntry*> waiting;
    {
      const std::shared_lock lock(mutex_);
      if (unlocated_.empty()) return;
      waiting = unlocated_;
    }
    std::vector<EntryLocation> found;
    for (const TaskEntry* entry : waiting) found.push_back(locate(entry));
    const std::unique_lock lock(mutex_);
    for (std::size_t i = 0; i < waiting.size(); ++i) {
      if (std::erase(unlocated_, waiting[i]) == 0) continue;  // located by another thread, or unloaded
      by_location_[{found[i].build_id, found[i].offset}] = waiting[i];
      locations_.emplace(waiting[i], std::move(found[i]));
    }
  }

  std::shared_mutex mutex_;
  std::vector<const TaskEntry*> unlocated_;
  std::unordered_map<const TaskEntry*, EntryLocation> locations_;
  std::map<std::pair<std::string, std::uint64_t>, const TaskEntry*> by_location_;
  std::map<std::string, std::vector<NamedEntries>> named_;
};

// Never destroyed, because entries unregister while the process exits.
TaskTable& table() {
  static auto& table = *new TaskTable;
  return table;
}

std::string list_of_modules() {
  std::string list;
  for (const Module& module : task_modules()) {
    if (module.build_id.starts_with(kNamedTask)) continue;
    list += (list.empty() ? "" : ", ") + module.name + " (" + to_hex(module.build_id) + ")";
  }
  return list.empty() ? "none" : list;
}

absl::Status not_available(const Stage& stage) {
  return absl::FailedPreconditionError(
      "code not available: " + stage.function + " belongs to " + stage.module_name + " (" + to_hex(stage.module) +
      "), which this worker does not have. Modules with tasks here: " + list_of_modules() +
      ". Start the workers with this build of the program (--app), or load its library there (--load).");
}

absl::Status not_a_task(const Stage& stage) {
  return absl::FailedPreconditionError("code not available: " + stage.function + " is not among the tasks that " +
                                       stage.module_name + " (" + to_hex(stage.module) +
                                       ") registered in this worker.");
}

absl::Status other_signature(const Stage& stage, const std::string& own) {
  return absl::InvalidArgumentError("task '" + stage.function + "' has a different signature on this worker: caller " +
                                    stage.signature + ", worker " + own + ". Rebuild the task library or the caller.");
}

std::string bad_arguments(const std::string& function, std::string_view why) {
  return "bad arguments for " + function + ": " + std::string(why);
}

absl::Status no_such_name(const Stage& stage) {
  std::string list;
  for (const std::string& name : table().names()) list += (list.empty() ? "" : ", ") + name;
  return absl::FailedPreconditionError("no task named '" + stage.function +
                                       "' on this worker. Named tasks here: " + (list.empty() ? "none" : list) + ".");
}

absl::StatusOr<const TaskEntry*> resolve_named(const Stage& stage) {
  const TaskEntry* entry = table().find_named(stage.module.substr(kNamedTask.size()), stage.offset);
  const std::optional<EntryLocation> location = entry != nullptr ? table().location(entry) : std::nullopt;
  if (!location) return no_such_name(stage);
  if (location->signature != stage.signature) return other_signature(stage, location->signature);
  return entry;
}

absl::StatusOr<const TaskEntry*> resolve(const Stage& stage) {
  if (stage.module.starts_with(kNamedTask)) return resolve_named(stage);
  const TaskEntry* entry = table().find(stage.module, stage.offset);
  if (entry == nullptr) {
    const std::vector<Module> modules = task_modules();
    const bool known = std::any_of(modules.begin(), modules.end(),
                                   [&](const Module& module) { return module.build_id == stage.module; });
    return known ? not_a_task(stage) : not_available(stage);
  }
  const std::optional<EntryLocation> location = table().location(entry);
  if (!location) return not_available(stage);
  if (location->signature != stage.signature) return other_signature(stage, location->signature);
  return entry;
}

// Reports one run of a plan's stages to the meter, if there is one. Without finish(), the last stage counts as failed.
class MeteredRun {
 public:
  MeteredRun(StageMeter* meter, std::size_t stages) : meter_(meter) {
    if (meter_ != nullptr) meter_->begin(stages);
  }
  ~MeteredRun() {
    if (meter_ == nullptr) return;
    if (!finished_) meter_->called(stage_, true);
    meter_->end();
  }
  MeteredRun(const MeteredRun&) = delete;
  MeteredRun& operator=(const MeteredRun&) = delete;

  void next() {
    if (meter_ != nullptr) meter_->called(stage_++);
  }
  void finish() { finished_ = true; }

 private:
  StageMeter* const meter_;
  std::size_t stage_ = 0;
  bool finished_ = false;
};

constinit thread_local const std::string* function_of_thread = nullptr;

class RunningFunction {
 public:
  explicit RunningFunction(const std::string& name) : before_(std::exchange(function_of_thread, &name)) {}
  ~RunningFunction() { function_of_thread = before_; }
  RunningFunction(const RunningFunction&) = delete;
  RunningFunction& operator=(const RunningFunction&) = delete;

 private:
  const std::string* const before_;
};

// The input could not be decoded. This is not a failure of the user's function.
TaskFailure bad_input(const std::string& function, std::string_view why) {
  return {false, false, "", bad_arguments(function, why), function};
}

// Call it in a catch block, for an exception of a codec. Only a lack of memory keeps its type, because the client may
// treat that as an outage.
TaskFailure codec_failure(const std::string& function, const std::string& beginning) {
  const ExceptionText what = describe_exception();
  return {false, false, what.type == kOutOfMemory ? what.type : "", beginning + what.text, function, what.is_outage};
}

}  // namespace

Registration::Registration(const TaskEntry& entry) : entry_(entry) { table().add(&entry); }
Registration::~Registration() { table().remove(&entry_); }

NamedRegistration::NamedRegistration(std::string name, NamedEntries entries)
    : name_(std::move(name)), entries_(entries) {
  table().add_name(name_, entries_);
}
NamedRegistration::~NamedRegistration() { table().remove_name(name_, entries_); }

void check_task_name(const std::string& name) {
  constexpr std::size_t kLongest = 200;
  if (name.empty() || name.size() > kLongest) {
    throw Error("the name of a task must have 1 to 200 bytes, not " + std::to_string(name.size()));
  }
}

absl::StatusOr<Stage> make_stage(const TaskEntry& entry, std::string constants) {
  std::optional<EntryLocation> location = table().location(&entry);
  if (!location) return absl::InternalError("the task is not registered");
  if (location->build_id.empty()) {
    return absl::FailedPreconditionError("module has no build-id; link with -Wl,--build-id.");
  }
  Stage stage;
  stage.module = std::move(location->build_id);
  stage.offset = location->offset;
  stage.module_name = std::move(location->module);
  stage.function = entry.function(constants);
  stage.signature = std::move(location->signature);
  stage.constants = std::move(constants);
  return stage;
}

TaskContext& task_context() {
  static thread_local TaskContext location;
  return location;
}

std::vector<Module> task_modules() { return table().modules(); }

absl::StatusOr<BoundPlan> BoundPlan::bind(std::span<const Stage> stages) {
  if (stages.empty()) return absl::InvalidArgumentError("the plan has no stages");
  BoundPlan plan;
  for (const Stage& stage : stages) {
    absl::StatusOr<const TaskEntry*> entry = resolve(stage);
    if (!entry.ok()) return entry.status();
    if (!plan.steps_.empty() && *plan.steps_.back().entry->result != *(*entry)->argument) {
      return absl::InvalidArgumentError("task '" + stage.function + "' does not accept the result of '" +
                                        plan.steps_.back().function + "', which runs before it");
    }
    std::shared_ptr<const void> bound;
    std::string error;
    try {
      bound = (*entry)->bind(stage.constants, error);
    } catch (...) {
      return absl::InvalidArgumentError(bad_arguments(stage.function, describe_exception().text));
    }
    if (!error.empty()) return absl::InvalidArgumentError(bad_arguments(stage.function, error));
    plan.steps_.push_back({*entry, std::move(bound), stage.function});
  }
  return plan;
}

std::optional<TaskFailure> BoundPlan::run(Decoder input, StageMeter* meter,
                                          absl::FunctionRef<void(const TaskEntry&, const Value&)> encode) const {
  const RunningFunction running(steps_.front().function);
  const std::string*& function = function_of_thread;
  Value value;
  try {
    steps_.front().entry->decode(input, value);
    const std::string error = input.error();
    if (!error.empty()) return bad_input(*function, error);
  } catch (...) {
    return codec_failure(*function, bad_arguments(*function, ""));
  }
  try {
    // Prepares all stages before the first one runs. If a value is missing, the plan runs again, and no stage should run
    // twice.
    for (const Step& step : steps_) {
      if (step.entry->prepare != nullptr) step.entry->prepare(step.bound.get());
    }
    MeteredRun run(meter, steps_.size());
    for (const Step& step : steps_) {
      function = &step.function;
      const bool first = &step == &steps_.front() && step.entry->call_first != nullptr;
      (first ? step.entry->call_first : step.entry->call)(step.bound.get(), value);
      run.next();
      if (value.has_value()) continue;
      if (&step != &steps_.back()) task_context().evidence.was_cut_short = true;
      break;
    }
    run.finish();
    if (!value.has_value()) return std::nullopt;
  } catch (const BadInput& bad) {
    return bad_input(*function, bad.text());
  } catch (const MissingSharedValue& missing) {
    return TaskFailure{.raised = false, .missing = true, .type = "", .text = missing.name(), .function = *function};
  } catch (...) {
    ExceptionText what = describe_exception();
    return TaskFailure{true,
                       false,
                       std::move(what.type),
                       std::move(what.text),
                       *function,
                       what.is_outage,
                       encode_exception(std::current_exception())};
  }
  try {
    encode(*steps_.back().entry, value);
  } catch (...) {
    return codec_failure(*function, "bad result of " + *function + ": ");
  }
  return std::nullopt;
}

std::optional<TaskFailure> BoundPlan::run(Decoder input, Payload& output, StageMeter* meter) const {
  return run(std::move(input), meter, [&](const TaskEntry& last, const Value& value) {
    std::string bytes;
    LargeRuns runs;
    {
      const LargeRuns::Noting noting(runs, bytes);
      last.encode(value, bytes);
    }
    output = runs.join(std::move(bytes));
  });
}

std::optional<TaskFailure> BoundPlan::run(std::string_view input, std::string& output, StageMeter* meter) const {
  return run(Decoder(input), meter, [&](const TaskEntry& last, const Value& value) {
    const std::size_t before = output.size();
    try {
      last.encode(value, output);
    } catch (...) {
      output.resize(before);
      throw;
    }
  });
}

std::shared_ptr<const void> share_object(const void* object, void (*destroy)(const void*)) { return {object, destroy}; }

std::string module_of_name(std::string_view name) { return std::string(kNamedTask) + std::string(name); }

void note_caught() {
  std::string& first = task_context().evidence.first_error;
  if (!first.empty()) return;
  const ExceptionText what = describe_exception();
  first = what.type + ": " + what.text;
}

void note_batch(std::size_t elements, std::size_t failures) {
  TaskContext& context = task_context();
  if (elements > failures) context.evidence.has_returned = true;
  if (context.meter != nullptr) context.meter->took(elements, failures);
}

void rethrow_unless_divisible(std::size_t elements) {
  try {
    throw;
  } catch (const MissingSharedValue&) {
    throw;
  } catch (...) {
    if (elements > 1 && !is_outage(std::current_exception())) return note_caught();
    note_batch(elements, elements);
    throw;
  }
}

const std::string* running_function() { return function_of_thread; }

}  // namespace penstock::detail
