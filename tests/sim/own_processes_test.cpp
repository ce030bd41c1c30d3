// Runs the scheduler's core in virtual time with supervisors that follow its orders, and with clients that have own
// processes or use the shared ones. Processes are killed and set_up() is called at random moments.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "scheduler/core/core.hpp"
#include "tests/support/simulation/random.hpp"

namespace penstock::simulation::own_processes {
namespace {

using namespace scheduler;  // NOLINT(google-build-using-namespace): the test is about its events and actions
using scheduler::Duration;
using scheduler::TimePoint;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct Program {
  std::uint32_t weight = 1;
  bool has_own_processes = false;
  std::uint32_t threads_per_process = 0;
  Duration run = milliseconds(50);

  std::uint32_t plan = 0;
  std::string tenant = {};
  std::uint64_t submitted = 0;
  std::set<std::uint64_t> unfinished = {};
  Duration used{};
};

// Checks each action of the core against the rules of own processes.
class Machines {
 public:
  Machines(std::uint64_t seed, std::vector<std::uint32_t> threads, std::vector<Program> programs)
      : random_(seed), threads_(std::move(threads)), programs_(std::move(programs)) {
    for (std::size_t machine = 0; machine < threads_.size(); ++machine) {
      start("m" + std::to_string(machine), {.machine = machine, .threads = threads_[machine]});
    }
    for (std::size_t client = 0; client < programs_.size(); ++client) {
      handle(ClientJoined{id_of(client), "client", programs_[client].weight});
      set_up(client);
      for (int i = 0; i < kInFlight; ++i) submit(client);
    }
  }

  void run_for(Duration time) {
    for (const TimePoint end = now_ + time; now_ < end;) {
      const TimePoint tick = core_.next_deadline().value_or(end);
      if (!due_.empty() && due_.begin()->first <= tick) {
        now_ = due_.begin()->first;
        due_.extract(due_.begin()).mapped()();
        continue;
      }
      now_ = std::max(now_, tick);
      for (std::size_t client = 0; client < programs_.size(); ++client) handle(ClientHeard{id_of(client)});
      for (const auto& [name, process] : std::map(processes_)) {
        if (process.id != WorkerId{}) handle(WorkerHeard{process.id});
      }
      handle(Tick{});
    }
  }

  void kill_any() {
    const std::string name = std::next(processes_.begin(), std::ssize(processes_) * pick_percent() / 100)->first;
    const Process process = processes_.at(name);
    stop(name);
    start(name, {.machine = process.machine, .threads = process.threads, .tenant = process.tenant});
  }

  // Gives the client's later tasks a new tenant, if it has own processes.
  void set_up(std::size_t client) {
    Program& program = programs_[client];
    PlanDefined plan{id_of(client), ++program.plan, "f" + std::to_string(client), {"app"}, "f", "app"};
    if (program.has_own_processes) {
      program.tenant = std::to_string(++last_id_);
      program.tenant.resize(32, 'x');
      plan.tenant = program.tenant;
      handle(TenantDefined{id_of(client), program.tenant, program.threads_per_process, program.tenant});
    }
    handle(std::move(plan));
  }

  void expect_all_to_end() {
    is_ending_ = true;
    run_for(seconds(120));
    for (std::size_t client = 0; client < programs_.size(); ++client) {
      EXPECT_TRUE(programs_[client].unfinished.empty()) << "client " << client;
      handle(ClientLeft{id_of(client)});
    }
    run_for(seconds(2));
    EXPECT_EQ(processes_.size(), threads_.size()) << "own processes have outlived their clients";
  }

  const std::vector<Program>& programs() const { return programs_; }

 private:
  static constexpr int kInFlight = 40;

  struct Process {
    std::size_t machine = 0;
    std::uint32_t threads = 1;
    std::string tenant = {};
    WorkerId id{};  // 0 while it starts
    std::uint64_t start = 0;
    std::string set_ups = {};
    std::deque<SendTask> queued = {};
    std::uint32_t running = 0;
  };

  static ClientId id_of(std::size_t client) { return ClientId{client + 1}; }
  std::ptrdiff_t pick_percent() { return static_cast<std::ptrdiff_t>(random_.below(100)); }
  void after(Duration time, std::function<void()> action) { due_.emplace(now_ + time, std::move(action)); }

  Process* find(WorkerId id) {
    const auto found = std::ranges::find(processes_, id, [](const auto& each) { return each.second.id; });
    return found != processes_.end() ? &found->second : nullptr;
  }

  void start(const std::string& name, Process process) {
    const std::uint64_t start = process.start = ++last_id_;
    processes_[name] = std::move(process);
    after(milliseconds(random_.between(10, 300)), [this, name, start] {
      const auto found = processes_.find(name);
      if (found == processes_.end() || found->second.start != start) return;
      WorkerJoined joined{found->second.id = WorkerId{start}, name, found->second.threads, {{"app", "app", 1}}};
      joined.starts_processes = found->second.tenant.empty();
      joined.tenant = found->second.tenant;
      if (!joined.tenant.empty()) joined.parent = "m" + std::to_string(found->second.machine);
      handle(std::move(joined));
    });
  }

  void stop(const std::string& name) {
    const WorkerId id = processes_.extract(name).mapped().id;
    if (id != WorkerId{}) handle(WorkerLeft{id});
  }

  // The input names the tenant that the task must have.
  void submit(std::size_t client) {
    Program& program = programs_[client];
    program.unfinished.insert(++program.submitted);
    handle(TaskSubmitted{id_of(client), program.submitted, program.plan, absl::Cord(program.tenant)});
  }

  void begin_tasks(Process& process) {
    for (; process.running < process.threads && !process.queued.empty(); process.queued.pop_front()) {
      ++process.running;
      const SendTask& task = process.queued.front();
      const Duration run = programs_[static_cast<std::size_t>(task.client) - 1].run;
      after(run, [this, task, run] {
        Process* const same = find(task.worker);
        if (same == nullptr) return;
        --same->running;
        begin_tasks(*same);
        handle(TaskFinished{task.worker, task.task, task.attempt, absl::Cord("done"), 0, run});
      });
    }
    std::uint32_t on_machine = 0;
    for (const auto& [name, other] : processes_) on_machine += other.machine == process.machine ? other.running : 0;
    EXPECT_LE(on_machine, threads_[process.machine]);
  }

  void handle(Event event) {
    std::vector<Action> actions;
    core_.handle(std::move(event), now_, actions);
    if (random_.below(20) == 0) core_.check_invariants();
    for (const Action& action : actions) std::visit([this](const auto& specific) { this->perform(specific); }, action);
  }

  void perform(const SendSetUps& action) { find(action.worker)->set_ups = action.set_ups; }

  void perform(const SendTask& action) {
    Process& process = *find(action.worker);
    EXPECT_EQ(process.tenant, std::string(action.input));
    EXPECT_EQ(process.set_ups, process.tenant);
    const Program& program = programs_[static_cast<std::size_t>(action.client) - 1];
    if (program.has_own_processes && program.threads_per_process > 0) {
      EXPECT_LE(process.threads, program.threads_per_process);
    }
    process.queued.push_back(action);
    begin_tasks(process);
  }

  void perform(const SendOutcome& action) {
    const std::size_t client = static_cast<std::size_t>(action.client) - 1;
    EXPECT_TRUE(std::holds_alternative<absl::Cord>(action.result));
    EXPECT_EQ(programs_[client].unfinished.erase(action.id), 1U);
    programs_[client].used += action.run;
    if (!is_ending_) after(Duration{0}, [this, client] { submit(client); });
  }

  // Acts as the supervisor does, a moment later.
  void perform(const SendProcessOrders& orders) {
    after(Duration{0}, [this, orders, machine = find(orders.worker)->machine] {
      for (const auto& [name, process] : std::map(processes_)) {
        const bool is_ordered = std::ranges::count(orders.processes, name, &SendProcessOrders::Process::name) > 0;
        if (process.machine == machine && !process.tenant.empty() && !is_ordered) stop(name);
      }
      for (const SendProcessOrders::Process& ordered : orders.processes) {
        if (!processes_.contains(ordered.name)) start(ordered.name, {machine, ordered.threads, ordered.tenant});
      }
    });
  }

  void perform(const auto& /*other*/) {}

  Random random_;
  const std::vector<std::uint32_t> threads_;
  std::vector<Program> programs_;
  TimePoint now_{std::chrono::hours(1)};
  Core core_{{.max_lost_workers = 1000, .max_tenants = 4}, now_};
  std::multimap<TimePoint, std::function<void()>> due_;
  std::map<std::string, Process> processes_;
  std::uint64_t last_id_ = 100;
  bool is_ending_ = false;
};

std::vector<std::uint32_t> any_machines(Random& random) {
  std::vector<std::uint32_t> threads(random.between(1, 3));
  for (std::uint32_t& each : threads) each = static_cast<std::uint32_t>(random.between(1, 4));
  return threads;
}

Program any_program(Random& random, bool has_own_processes) {
  return {.weight = static_cast<std::uint32_t>(random.between(1, 3)),
          .has_own_processes = has_own_processes,
          .threads_per_process = static_cast<std::uint32_t>(random.below(3)),
          .run = milliseconds(random.chance(50) ? random.between(8, 20) : random.between(50, 300))};
}

TEST(OwnProcessesSimulation, UsesAllThreadsAndKeepsTheSharesOfClients) {
  constexpr seconds kTime{20};
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    Random random(seed);
    const std::vector<std::uint32_t> threads = any_machines(random);
    Machines machines(seed, threads, {any_program(random, true), any_program(random, seed % 2 == 0)});
    machines.run_for(kTime);
    const Program& first = machines.programs()[0];
    const Program& second = machines.programs()[1];
    const std::chrono::duration<double> used = first.used + second.used;
    double all_threads = 0;
    for (const std::uint32_t each : threads) all_threads += each;
    EXPECT_GT(used / kTime / all_threads, 0.95) << "seed " << seed;
    EXPECT_NEAR(first.used / used, static_cast<double>(first.weight) / (first.weight + second.weight), 0.05)
        << "seed " << seed;
  }
}

TEST(OwnProcessesSimulation, RunsEachTaskWithItsOwnSettingsThroughKillsAndSetUps) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    const std::vector<std::uint32_t> threads = any_machines(random);
    Machines machines(seed, threads,
                      {any_program(random, true), any_program(random, true), any_program(random, false)});
    for (int step = 0; step < 20; ++step) {
      machines.run_for(milliseconds(random.between(1, 400)));
      if (random.chance(70)) {
        machines.kill_any();
      } else {
        machines.set_up(random.below(3));
      }
    }
    machines.expect_all_to_end();
  }
}

}  // namespace
}  // namespace penstock::simulation::own_processes
