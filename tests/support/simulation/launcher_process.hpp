// Runs the real core of a launcher in a simulation. A command waits in the queue of its engine for some time, and ends
// with its worker's process.
#pragma once

#include <map>
#include <string>

#include "tests/support/simulation/scenario.hpp"
#include "worker/core/fleet.hpp"

namespace penstock::simulation {

class World;

class LauncherProcess {
 public:
  LauncherProcess(World& world, const LauncherSpec& spec);

  std::uint64_t starts() const { return starts_; }

 private:
  void run_round();
  void handle(worker::fleet::Event event);
  void perform(const worker::fleet::Start& action);
  void perform(const worker::fleet::Terminate& action);
  void perform(const worker::fleet::GiveUp&) {}

  World& world_;
  const LauncherSpec spec_;
  worker::fleet::Fleet fleet_;
  std::map<std::string, WorkerProcess*> commands_;  // null while it waits
  std::uint64_t starts_ = 0;
};

}  // namespace penstock::simulation
