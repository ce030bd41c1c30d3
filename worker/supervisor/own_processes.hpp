// Runs the worker processes that clients have for themselves, beside one shared worker, their *parent*. The scheduler
// lists all processes that should run (own_processes.proto), and this class starts and stops them accordingly. Each has
// a Supervisor of its own, so it is restarted after a crash, and outlives a crash of the parent. An optional process
// starts only when the memory has room for it.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "worker/core/memory_gate.hpp"
#include "worker/supervisor/supervisor.hpp"

namespace penstock::worker {

// Keeps the running processes equal to the last orders. Only the thread of the parent's supervisor may use it, except
// for debugged_workers(). The destructor stops all processes and waits for them.
class OwnProcesses {
 public:
  // `parent` must outlive the object.
  OwnProcesses(const SupervisorOptions& parent, std::shared_ptr<const PinnedProgram> program)
      : parent_(parent), program_(std::move(program)) {}

  // Takes a serialised ProcessOrders. Stops the processes that it does not list, without waiting for them.
  void obey(const std::string& orders);
  // Forgets the stopped processes that have ended, and starts the ordered ones.
  void look_after();
  // Returns whether look_after() has more to do in a moment. An ordered process may wait until its predecessor with the
  // same name has ended, or until the size of its siblings is known.
  bool has_postponed() const { return has_postponed_; }

  // Stops all processes for good, as Supervisor::request_stop() and request_stop_without_grace() do.
  void request_stop(bool at_once, bool without_grace);
  // Call it after request_stop(). Returns whether all processes have ended, and otherwise blocks for about this time.
  bool end_within(std::chrono::milliseconds time);

  std::vector<std::string> debugged_workers() const;

 private:
  struct Process {
    std::unique_ptr<Supervisor> supervisor;
    std::string tenant;
    bool is_wanted = true;
    // It is set while only the orders of an earlier session have listed the process.
    std::optional<std::chrono::steady_clock::time_point> kept_until = {};
  };
  struct Order {
    SupervisorOptions options;
    bool is_optional = false;
  };

  static void dismiss(const std::string& name, Process& process);
  // Returns how many further processes of the tenant may start now.
  std::uint64_t room_for(const std::string& tenant) PENSTOCK_REQUIRES(mutex_);

  const SupervisorOptions& parent_;
  const std::shared_ptr<const PinnedProgram> program_;
  std::vector<Order> ordered_;               // until they are started
  std::map<std::string, MemoryGate> gates_;  // by the tenants that have optional orders
  bool has_postponed_ = false;
  bool is_stopping_ = false;
  mutable detail::Mutex mutex_;
  std::map<std::string, Process> processes_ PENSTOCK_GUARDED_BY(mutex_);  // by name
};

}  // namespace penstock::worker
