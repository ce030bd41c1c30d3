// Runs a whole cluster in virtual time, with processes, a network and faults, and checks the results.
//
//   World world(seed, {});
//   world.run();
//   EXPECT_FALSE(world.report().failed()) << world.report().problem();
//
// The same seed gives the same run.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/support/simulation/client_process.hpp"
#include "tests/support/simulation/launcher_process.hpp"
#include "tests/support/simulation/scenario.hpp"
#include "tests/support/simulation/scheduler_process.hpp"
#include "tests/support/simulation/stream.hpp"
#include "tests/support/simulation/worker_process.hpp"

namespace penstock::simulation {

struct WorldOptions {
  bool verbose = false;                   // print every event to standard error
  bool thorough = false;                  // check all invariants after every event
  std::optional<Scenario> scenario = {};  // instead of the one that follows from the seed
};

class World {
 public:
  World(std::uint64_t seed, WorldOptions options);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Before run(): calls `look` at this virtual time, if there is a scheduler then.
  void look_at(Duration time, std::function<void(const scheduler::Snapshot&)> look);
  // Before run(): calls `look` with the input of each task that a worker begins.
  void look_at_inputs(std::function<void(const std::string&)> look) { environment_.look_at_input = std::move(look); }
  void run();

  const Report& report() const { return environment_.report; }
  const Scenario& scenario() const { return scenario_; }
  std::uint64_t delivered() const;  // elements
  const ValueCounts& values() const { return environment_.values; }
  std::uint64_t asked() const { return environment_.asked; }  // tasks that were submitted by other tasks
  std::uint64_t runs() const { return environment_.runs; }
  std::uint64_t formed_runs() const { return environment_.formed_runs; }
  std::uint64_t batches() const { return environment_.batches; }                  // of tasks
  std::uint64_t launched() const { return launcher_ ? launcher_->starts() : 0; }  // workers
  std::uint64_t stuck() const { return environment_.stuck; }
  const Interventions& interventions() const { return environment_.interventions; }
  std::uint64_t missed() const { return environment_.missed; }  // broadcast values, on workers

 private:
  friend class Faults;
  friend class LauncherProcess;

  struct Client {
    std::unique_ptr<ClientProcess> process;
    std::vector<std::unique_ptr<Stream>> streams;
    std::vector<std::unique_ptr<FutureGraph>> graphs;
    bool dead = false;
  };

  void start_scheduler();
  void stop_scheduler(bool tells_peers, Duration pause);
  void start_worker(WorkerSpec spec);
  void start_worker_later(WorkerSpec spec, Duration pause);
  void worker_ended(WorkerProcess& worker, WorkerProcess::End how);
  void report_exit(scheduler::WorkerExited report, Duration delay);
  Duration prompt_report();
  // Ends the process, and does what its supervisor does then.
  void kill_worker(WorkerProcess& worker);
  void supervise_honestly(const WorkerProcess& worker);
  void start_client(std::uint64_t number, const std::vector<StreamSpec>& streams);
  void heal();
  std::optional<std::string> read_value(const ValuePlace& place);
  bool is_needed(const ValuePlace& place) const;

  bool run_until(TimePoint time, bool until_done);
  void check_all();
  bool all_done() const;
  void judge();
  void judge_client(const ClientProcess& client);
  void judge_peers(const scheduler::Snapshot& snapshot);
  std::string unfinished() const;
  std::vector<WorkerProcess*> living_workers() const;

  Environment environment_;
  Scenario scenario_;
  Network network_;
  std::unique_ptr<SchedulerProcess> scheduler_;
  std::vector<std::unique_ptr<SchedulerProcess>> old_schedulers_;
  std::vector<std::unique_ptr<WorkerProcess>> workers_;  // including dead ones
  std::optional<LauncherProcess> launcher_;
  std::vector<Client> clients_;
  std::uint64_t started_workers_ = 0;
  std::uint64_t new_names_ = 0;
  std::size_t elements_ = 0;
  bool healed_ = false;
};

}  // namespace penstock::simulation
