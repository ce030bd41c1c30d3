// Runs programs that clients upload. Reports to the scheduler which programs it has, receives the list of those that it
// should have, and starts and stops them accordingly. Each program has its own supervisors.
//
// Anyone who can submit tasks can run any program here, so penstock-worker uses this only with --accept-uploads.
//
// One thread reports to the scheduler. Another one reads, starts and stops programs.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "penstock/detail/mutex.hpp"
#include "worker/supervisor/supervisor.hpp"

namespace grpc {
class ClientContext;
}

namespace penstock::v1 {
class HostOrders;
class HostReport;
class ProgramOffer;
}  // namespace penstock::v1

namespace penstock::worker {

struct ProgramHostOptions {
  // For each worker of each program, except for `program`. The workers of a program are named after this name and the
  // first digits of its SHA-256, as in "NAME/1234abcd".
  SupervisorOptions worker;
  unsigned workers = 1;                            // for each program
  unsigned max_programs = 4;                       // that run at the same time
  std::chrono::milliseconds init_timeout{30'000};  // in which a program must call penstock::init()
  std::chrono::milliseconds longest_pause{2000};   // between attempts to reach the scheduler
  std::function<void()> on_end;  // called when the host has ended, by itself or because of request_stop()
};

class ProgramHost {
 public:
  explicit ProgramHost(ProgramHostOptions options);
  // Stops all programs and waits for them.
  ~ProgramHost();
  ProgramHost(const ProgramHost&) = delete;
  ProgramHost& operator=(const ProgramHost&) = delete;

  void start();
  // Stops all workers, as Supervisor::request_stop(). Does not block.
  void request_stop(bool at_once = false);
  bool has_ended() const;
  // Returns whether the scheduler has answered at any time.
  bool was_connected() const;
  // Returns why the scheduler refused this host, or an empty string.
  std::string refusal() const;

 private:
  struct Program;
  using ProgramPtr = std::shared_ptr<Program>;
  using Programs = std::map<std::string, ProgramPtr>;  // by SHA-256

  void report();
  void fill(v1::HostReport& report) PENSTOCK_REQUIRES(mutex_);
  void obey(const v1::HostOrders& orders) PENSTOCK_REQUIRES(mutex_);
  // These functions release the lock while they work.
  void perform();
  bool do_next(detail::UniqueLock& lock) PENSTOCK_REQUIRES(mutex_);
  absl::Status bring(Program& program);
  absl::Status read(Program& program);
  void start(Program& program);
  void look_after(Program& program) PENSTOCK_REQUIRES(mutex_);
  void end(Program& program) PENSTOCK_REQUIRES(mutex_);
  void pause(detail::UniqueLock& lock, std::chrono::milliseconds time) PENSTOCK_REQUIRES(mutex_);

  const ProgramHostOptions options_;
  const std::uint64_t instance_;

  mutable detail::Mutex mutex_;
  std::condition_variable changed_;
  Programs programs_ PENSTOCK_GUARDED_BY(mutex_);
  std::vector<ProgramPtr> unwanted_ PENSTOCK_GUARDED_BY(mutex_);
  bool stopping_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool at_once_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool was_connected_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool ended_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool look_ PENSTOCK_GUARDED_BY(mutex_) = false;  // a supervisor has ended
  std::string refusal_ PENSTOCK_GUARDED_BY(mutex_);
  grpc::ClientContext* reporting_ PENSTOCK_GUARDED_BY(mutex_) = nullptr;  // so that request_stop() can cancel the call
  grpc::ClientContext* reading_ PENSTOCK_GUARDED_BY(mutex_) = nullptr;
  std::chrono::steady_clock::time_point piece_read_ PENSTOCK_GUARDED_BY(mutex_);  // or when that call began
  ProgramPtr read_ PENSTOCK_GUARDED_BY(mutex_);                                   // the program that is being read

  std::thread reporter_;
  std::thread performer_;
};

}  // namespace penstock::worker
