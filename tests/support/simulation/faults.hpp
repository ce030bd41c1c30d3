// Injects faults into a world, one after the other.
#pragma once

#include "tests/support/simulation/world.hpp"

namespace penstock::simulation {

class Faults {
 public:
  explicit Faults(World& world) : world_(world), random_(world.environment_.random) {}

  // Injects all faults of the scenario at random times, until its fault time is over. Can be destroyed after that.
  void schedule();

 private:
  void commit(Fault fault);
  void break_cable(Fault fault);
  void trouble_worker(Fault fault);
  void trouble_scheduler(Fault fault);
  void trouble_client(Fault fault);
  void freeze_all();
  void jump_clock();
  void add_worker(const WorkerProcess* twin_of);
  Duration freezing_time();

  World& world_;
  Random& random_;
};

}  // namespace penstock::simulation
