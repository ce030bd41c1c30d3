#include "proto/globals/task_globals.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <exception>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "penstock/detail/mutex.hpp"
#include "proto/globals/baseline.hpp"
#include "proto/globals/capture.hpp"
#include "proto/globals/generators.hpp"
#include "proto/globals/installer.hpp"
#include "proto/globals/own_variables.hpp"
#include "proto/globals/scratch.hpp"
#include "proto/globals/surroundings.hpp"
#include "proto/globals/traps.hpp"

namespace penstock::proto_globals {
namespace {

using Clock = std::chrono::steady_clock;
class PlanGlobals;

struct Process {
  std::atomic<bool> serves_one_client{false};
  std::atomic<bool> has_one_thread{false};
  detail::Mutex mutex;
  std::condition_variable changed;
  Installer installer PENSTOCK_GUARDED_BY(mutex);
  OwnVariables own_variables PENSTOCK_GUARDED_BY(mutex);         // if it serves many clients
  std::string surroundings PENSTOCK_GUARDED_BY(mutex);           // the serialised ones that it has adopted
  std::vector<PlanGlobals*> running PENSTOCK_GUARDED_BY(mutex);  // once for each task
  std::size_t waiting PENSTOCK_GUARDED_BY(mutex) = 0;            // tasks that wait for other tasks
  std::size_t queued PENSTOCK_GUARDED_BY(mutex) = 0;             // tasks that wait until none runs
  std::uint64_t turns PENSTOCK_GUARDED_BY(mutex) = 0;            // how often these tasks were woken
  bool has_seeded_set_up PENSTOCK_GUARDED_BY(mutex) = false;
};

Process& process() {
  static auto& own = *new Process;
  return own;
}

// The task of one thread.
struct Running {
  PlanGlobals* plan = nullptr;
  PlanGlobals* waiting = nullptr;  // instead of `plan`, while the task waits for other tasks
  Scratch* scratch = nullptr;      // of that wait
};
constinit thread_local Running running_here;

// Returns the variables that the calling thread has for itself.
std::vector<Symbol> own_thread_locals() {
  std::vector<Symbol> found;
  for (const Module* module = first_module(); module != nullptr; module = module->next) {
    const Word block = module->thread_locals().empty() ? 0 : module->block_of_thread();
    for (const Symbol& each : block != 0 ? module->thread_locals() : std::vector<Symbol>())
      found.push_back({block + each.address, each.size, each.name});
  }
  return found;
}

// Destructors are called in reverse order, so this comes before those of all variables that exist now.
void undo_at_exit() PENSTOCK_REQUIRES(process().mutex) {
  constexpr int kMostCalls = 1000;
  static int calls = 0;
  if (calls++ >= kMostCalls) return;
  std::atexit([] {
    if (!process().mutex.try_lock()) return;
    const detail::MutexLock lock(process().mutex, std::adopt_lock);
    process().installer.undo_all();
  });
}

class PlanGlobals final : public TaskGlobals {
 public:
  PlanGlobals(v1::Globals message, bool returns_nothing)
      : message_(std::move(message)),
        surroundings_(message_.surroundings().SerializeAsString()),
        needs_effect_(returns_nothing && !message_.is_pinned()) {}

  std::string before() override {
    if (running_here.plan != this || is_refused_) {
      if (std::string refusal = process().serves_one_client ? enter() : compare(); !refusal.empty()) return refusal;
    }
    errno = 0;
    return {};
  }

  std::string after(bool has_succeeded) override {
    const bool has_used_bad_address = errno == EFAULT;
    if (is_set_up_ && has_succeeded && !process().serves_one_client) {
      const detail::MutexLock lock(process().mutex);
      // The function has seen other values than the client's, unless it has only replaced them with these.
      if (const auto other = std::ranges::find_if_not(to_be_sent_, OwnVariables::is_equal); other != to_be_sent_.end())
        return kept_by_other_process(*other->message);
      note_set_up();
      return refusal_;
    }
    if (running_here.plan != this || (!has_used_bad_address && !has_checks_.load(std::memory_order_relaxed))) return {};
    const detail::MutexLock lock(process().mutex);
    if (failure_) std::rethrow_exception(std::exchange(failure_, nullptr));
    // The system reports an address of the client as an error, which the task may have ignored.
    const auto trapped =
        std::ranges::find_if(sent_, [](const SentVariable& each) { return !each.message->addresses().empty(); });
    if (has_used_bad_address && trapped != sent_.end()) refuse(cannot_be_sent(*trapped->message));
    if (is_set_up_) {
      if (has_succeeded) note_set_up();
    } else {
      check_effects();
      check_generators();
    }
    has_checks_ = !generators_.empty() || !earlier_.empty() || is_refused_ || seeks_thread_locals_;
    return refusal_;
  }

  // Returns why the task is refused, or an empty text.
  std::string enter() {
    end_task();
    detail::UniqueLock lock(process().mutex);
    if (!is_found_) find_variables();
    if (is_refused_) return refusal_;
    const auto disturbs = [&] {
      process().mutex.assume_held();
      return process().surroundings != surroundings_ || std::ranges::any_of(sent_, [](const SentVariable& each) {
               process().mutex.assume_held();
               return process().installer.has_other(each);
             });
    };
    // A task that needs other values waits until no task runs, and later tasks wait behind it.
    if (!process().running.empty() && (process().queued > 0 || disturbs())) {
      ++process().queued;
      const std::uint64_t turn = process().turns;
      while (!process().running.empty() && (process().turns == turn || disturbs()))
        process().changed.wait(lock.native());
      --process().queued;
    }
    if (process().surroundings != surroundings_) {
      process().surroundings.clear();
      if (std::string refusal = adopt(message_.surroundings()); !refusal.empty()) return refusal;
      process().surroundings = surroundings_;
    }
    if (std::string refusal = install(); !refusal.empty()) return refusal;
    process().running.push_back(this);
    running_here.plan = this;
    return "";
  }

  void note_construction(Word guard) PENSTOCK_REQUIRES(process().mutex) {
    for (const SentVariable& each : sent_) {
      if (each.variable->guard != guard && !each.message->is_in_static()) continue;
      process().installer.note_construction(each);
      if (each.variable->guard != guard || is_set_up_) continue;
      // A constructor that has a source of entropy probably uses it.
      if (!message_.has_entropy() || !each.message->is_initial()) add_generators(each);
    }
  }

  void keep(Scratch& scratch) const {
    for (const SentVariable& each : sent_) {
      if (each.message->is_scratch() || !each.variable->is_constructed()) scratch.add(*each.variable, *each.message);
    }
  }

  // The other tasks of the wait have advanced the generators, and written the variables.
  void resume(const Scratch* scratch) noexcept {
    try {
      std::string refusal = enter();
      if (refusal.empty() && scratch != nullptr) refusal = scratch->restore();
      const detail::MutexLock lock(process().mutex);
      if (!refusal.empty()) refuse(std::move(refusal));
    } catch (...) {
      const detail::MutexLock lock(process().mutex);
      failure_ = std::current_exception();
      has_checks_ = true;
    }
    if (running_here.plan != nullptr) return;
    const detail::MutexLock lock(process().mutex);
    process().running.push_back(running_here.plan = this);
  }

 private:
  void refuse(std::string why) PENSTOCK_REQUIRES(process().mutex) {
    if (!is_refused_.exchange(true)) refusal_ = std::move(why);
    has_checks_ = true;
  }

  void find_variables() PENSTOCK_REQUIRES(process().mutex) {
    is_found_ = true;
    if (!message_.refusal().empty()) refuse(message_.refusal());
    if (!message_.variables().empty()) take_baselines(/*is_at_start=*/false);
    for (const v1::GlobalVariable& each : message_.variables()) {
      if (const Variable* const variable = process().installer.find(each)) {
        sent_.push_back({&each, variable});
      } else if (!each.is_initial()) {
        refuse(cannot_be_sent(each));
      }
    }
  }

  // A function of set_up() may add to a vector, or skip its work if a flag is set. So it gets only plain settings, and the variables
  // that it cannot change.
  static bool suits_set_up(const v1::GlobalVariable& variable) {
    const bool is_plain =
        variable.addresses().empty() && variable.refusal().empty() && !variable.has_vector() && !variable.has_pointer();
    return variable.is_read_only() || (is_plain && !(variable.is_assigned() && variable.size() <= kWord));
  }

  std::string install() PENSTOCK_REQUIRES(process().mutex) {
    Installer& installer = process().installer;
    bool has_installed = false;
    for (const SentVariable& each : sent_) {
      if ((installer.has(each) && each.message->refusal().empty()) || (is_set_up_ && !suits_set_up(*each.message)))
        continue;
      if (std::string refusal = installer.install(each, process().waiting == 0); !refusal.empty()) return refusal;
      has_installed = true;
    }
    if (has_installed) undo_at_exit();
    if (std::exchange(has_begun_, true) && !is_set_up_ && !has_installed && generators_.empty()) return "";
    // These are the states with which after() compares.
    began_ = Clock::now();
    generators_.clear();
    earlier_.clear();
    for (const SentVariable& each : sent_) {
      const bool may_be_result = needs_effect_ && !has_checked_effects_ && each.variable->size >= kWord &&
                                 (message_.is_pure() || each.message->is_output());
      if (is_set_up_ || may_be_result) earlier_.emplace_back(each, Baseline::of(*each.variable));
      if (!is_set_up_ && each.variable->is_constructed()) add_generators(each);
    }
    if (!seeks_thread_locals_) add_thread_local_generators();
    has_checks_ = true;
    return "";
  }

  void add_generators(const SentVariable& sent) PENSTOCK_REQUIRES(process().mutex) {
    const Range memory = sent.variable->range();
    const std::string& name = sent.message->name();
    const bool may_be_unique = sent.variable->guard != 0 && sent.message->is_initial() && message_.has_entropy();
    if (!process().installer.has(sent) || process().installer.is_unique(*sent.variable) || may_be_unique ||
        seeded_.contains(name))
      return;
    for (Generator& twister : Generator::twisters_in(memory, name)) generators_.push_back(std::move(twister));
    if (sent.message->is_generator() ||
        (process().installer.was_different(*sent.variable) && sent.variable->size <= 8 * kWord))
      generators_.push_back(Generator::small(memory, name, !sent.message->is_generator()));
    has_checks_ = true;
  }

  void check_generators() PENSTOCK_REQUIRES(process().mutex) {
    const auto time = Clock::now() - began_;
    for (auto next = generators_.begin(); next != generators_.end();) {
      const Generator::Verdict verdict = next->judge(time);
      if (verdict == Generator::Verdict::kContinued) refuse(next->refusal());
      if (verdict == Generator::Verdict::kSeeded) seeded_.insert(next->name());
      next = verdict == Generator::Verdict::kOpen ? std::next(next) : generators_.erase(next);
    }
    if (std::exchange(seeks_thread_locals_, false)) add_thread_local_generators();
  }

  // The analysis does not follow thread-local variables, and nothing tells when they are constructed. So they are known only
  // after the first task.
  void add_thread_local_generators() PENSTOCK_REQUIRES(process().mutex) {
    if (!process().has_one_thread || message_.has_entropy() || process().has_seeded_set_up) return;
    for (const Symbol& each : own_thread_locals()) {
      const std::string name = label_of(each.name);
      if (seeded_.contains(name)) continue;
      for (Generator& twister : Generator::twisters_in(each.range(), name)) generators_.push_back(std::move(twister));
    }
  }

  void check_effects() PENSTOCK_REQUIRES(process().mutex) {
    has_checked_effects_ = true;
    for (const auto& [sent, state] : std::exchange(earlier_, {})) {
      const bool is_counter = sent.variable->size == kWord && state.blocks.empty();
      if (is_counter || !sent.variable->is_constructed() || sent.variable->guard != 0 ||
          state.is_current(*sent.variable))
        continue;
      refuse(absl::StrCat("it returns nothing, and leaves its result in the global variable '", sent.message->name(),
                          "' of its worker, where the program cannot see it. Return the value instead. To prepare the "
                          "workers, use client.set_up()"));
    }
  }

  // A variable that cannot be sent belongs to the set-up that can reach it. But if that has changed only other things, it has
  // probably read a container that it did not get.
  void note_set_up() PENSTOCK_REQUIRES(process().mutex) {
    Installer& installer = process().installer;
    process().has_seeded_set_up |= message_.has_entropy();
    bool has_effect = !message_.is_pure();
    const v1::GlobalVariable* missed = nullptr;
    std::vector<SentVariable> prepared;
    for (const auto& [sent, state] : std::exchange(earlier_, {})) {
      const v1::GlobalVariable& variable = *sent.message;
      const bool is_changed = variable.is_assigned() || !state.is_current(*sent.variable);
      const bool is_lacking = !suits_set_up(variable) && !variable.is_initial() && !installer.has(sent);
      has_effect |= is_changed;
      if (!is_changed && is_lacking && variable.has_destructor() && !installer.is_of_set_up(*sent.variable))
        missed = &variable;
      if (!is_changed && is_lacking && variable.outdates_set_up()) refuse(cannot_be_sent(variable));
      const bool is_of_client = !variable.addresses().empty() || !variable.refusal().empty();
      // The program around an embedded worker has files of its own.
      const bool may_open = is_changed && is_of_client && process().serves_one_client;
      if (const std::string path = may_open ? find_emptied_file() : ""; !path.empty()) {
        refuse(absl::StrCat("it opens '", path,
                            "' for writing, so the workers would overwrite each other's lines. Return the values, and "
                            "write them in main()"));
      }
      if (is_changed || (is_of_client && !variable.is_read_only())) prepared.push_back(sent);
    }
    if (missed != nullptr && has_effect) {
      refuse(absl::StrCat("it uses the global variable '", missed->name(),
                          "', which the program has changed after init(). Send that in an earlier call:\n    ",
                          line_of_set_up(missed->name())));
    }
    if (is_refused_) return;
    for (const SentVariable& sent : prepared) installer.leave_to_set_up(sent, message_.has_entropy());
  }

  // A worker within another program keeps its variables.
  std::string compare() {
    const detail::MutexLock lock(process().mutex);
    if (!is_found_) find_variables();
    if (has_begun_) return refusal_;
    earlier_.clear();
    to_be_sent_.clear();
    for (const SentVariable& each : sent_) {
      const v1::GlobalVariable& message = *each.message;
      const bool is_admitted = process().own_variables.admit(each, process().installer);
      const bool is_prepared = is_admitted && !message.is_initial() && !message.addresses().empty();
      if (is_set_up_ && !is_prepared) earlier_.emplace_back(each, Baseline::of(*each.variable));
      if (!is_set_up_ || message.is_read_only()) {
        if (!is_admitted) return kept_by_other_process(message);
      } else if (suits_set_up(message) && !message.is_initial() && !(message_.has_entropy() && is_generator(each)) &&
                 !OwnVariables::is_equal(each)) {
        to_be_sent_.push_back(each);
      }
    }
    has_begun_ = !is_set_up_;
    return refusal_;
  }

  static std::string kept_by_other_process(const v1::GlobalVariable& variable) {
    return absl::StrCat(
        "the program has changed the global variable '", variable.name(),
        "', but this worker is a part of another process, which keeps its own value. Pass the value as an "
        "argument, send it with client.run_on_all(), or start the workers with penstock-worker");
  }

  const v1::Globals message_;
  const std::string surroundings_;
  const bool is_set_up_ = message_.is_set_up();
  const bool needs_effect_;         // its tasks return nothing, so the change of a variable may be their purpose
  std::vector<SentVariable> sent_;  // It does not change after the first task has begun.
  std::atomic<bool> has_checks_{false};
  std::atomic<bool> is_refused_{false};
  // The mutex of the process protects the other members.
  bool is_found_ = false;
  bool has_begun_ = false;
  bool has_checked_effects_ = false;
  bool seeks_thread_locals_ = true;
  std::string refusal_;
  std::exception_ptr failure_;
  Clock::time_point began_;
  std::vector<Generator> generators_;
  std::set<std::string> seeded_;
  std::vector<std::pair<SentVariable, Baseline>> earlier_;
  std::vector<SentVariable> to_be_sent_;  // A set-up of an embedded worker must give these the client's values.
};

}  // namespace

void serve_one_client(bool has_one_thread, std::function<void(std::string)> refuse) {
  on_trap(std::move(refuse));
  process().has_one_thread = has_one_thread;
  process().serves_one_client = true;
  on_construction = [](Word guard) {
    const Module* const module = module_at(guard);
    // Penstock constructs variables of its own while it holds the mutex.
    if (module->is_stripped() ? module->is_foreign_data(guard) || running_here.plan == nullptr
                              : module->variable_with_guard(guard) == nullptr)
      return;
    const detail::MutexLock lock(process().mutex);
    for (PlanGlobals* const plan : process().running) plan->note_construction(guard);
    undo_at_exit();
  };
}

std::shared_ptr<TaskGlobals> TaskGlobals::from(const std::string& bytes, bool returns_nothing) {
  v1::Globals message;
  if (bytes.empty()) return nullptr;
  if (!message.ParseFromString(bytes)) message.set_refusal("its global variables cannot be read");
  if (message.process() == number_of_process() && !process().serves_one_client) return nullptr;
  return std::make_shared<PlanGlobals>(std::move(message), returns_nothing);
}

void end_task() {
  PlanGlobals* const plan = std::exchange(running_here.plan, nullptr);
  if (plan == nullptr) return;
  const detail::MutexLock lock(process().mutex);
  process().running.erase(std::ranges::find(process().running, plan));
  if (!process().running.empty() || process().queued == 0) return;
  ++process().turns;
  process().changed.notify_all();
}

void begin_wait() {
  PlanGlobals* const plan = running_here.plan;
  if (plan == nullptr) return;
  if (process().has_one_thread) plan->keep(*(running_here.scratch = new Scratch));
  end_task();
  running_here.waiting = plan;
  const detail::MutexLock lock(process().mutex);
  ++process().waiting;
}

void end_wait() noexcept {
  PlanGlobals* const plan = std::exchange(running_here.waiting, nullptr);
  if (plan == nullptr) return;
  const std::unique_ptr<Scratch> scratch(std::exchange(running_here.scratch, nullptr));
  plan->resume(scratch.get());
  const detail::MutexLock lock(process().mutex);
  --process().waiting;
}

}  // namespace penstock::proto_globals
