#include "worker/process.hpp"

#include <dlfcn.h>
#include <signal.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

#include <penstock/worker.hpp>

#include "proto/descriptors.hpp"
#include "worker/environment.hpp"
#include "worker/launched.hpp"
#include "worker/log.hpp"
#include "worker/stop_signals.hpp"
#include "worker/worker_parts.hpp"

namespace penstock::worker {
namespace {

void die_with(pid_t supervisor) {
  if (supervisor == 0) return;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != supervisor) _exit(kExitCut);  // the supervisor died before prctl()
}

WorkerParts parts_of(const Environment& environment) {
  WorkerParts parts;
  parts.launcher = environment.launcher;
  if (environment.black_box_fd < 0) return parts;
  auto box = BlackBox::open(environment.black_box_fd);
  if (!box.ok()) {
    log().warn("cannot record which tasks run, so a crash cannot be attributed to a task: {}",
               std::string(box.status().message()));
    return parts;
  }
  (*box)->close_fd();
  parts.black_box = *std::move(box);
  return parts;
}

// Waits for a signal to stop, and then ends the process.
void obey_signals(Worker& worker, std::chrono::milliseconds grace, bool supervised) {
  wait_for_stop_signal(std::chrono::milliseconds(-1));
  log().info("{} was told to stop and finishes its running tasks", worker.name());
  worker.leave();
  if (supervised) {
    std::this_thread::sleep_for(grace);
  } else if (wait_for_stop_signal(grace)) {
    log().warn("{} was told to stop twice and exits at once", worker.name());
    _exit(kExitCut);
  }
  log().warn("{} exits although some tasks have not finished within {} ms", worker.name(), grace.count());
  _exit(kExitLeft);
}

[[noreturn]] void refuse(const std::string& why) {
  log().error("{}", why);
  _exit(kExitRefused);
}

}  // namespace

bool started_as_worker() {
  const char* role = std::getenv(kRoleVariable);
  return role != nullptr && (std::string_view(role) == kWorkerRole || std::string_view(role) == kSupervisorRole);
}

void run_worker_process() {
  const char* role = std::getenv(kRoleVariable);
  if (role != nullptr && std::string_view(role) == kSupervisorRole) _exit(supervise_launched_worker());
  // The kernel may have taken the name from a path such as /proc/self/fd/7; see pinned_file.hpp.
  prctl(PR_SET_NAME, program_invocation_short_name);
  std::setvbuf(stdout, nullptr, _IOLBF, 0);  // shows each printed line at once, although this is a pipe
  stop_signal_fd();
  absl::StatusOr<Environment> environment = take_environment();
  if (!environment.ok()) refuse(std::string(environment.status().message()));
  die_with(environment->supervisor);
  proto_descriptors::allow_many();
  if (const absl::Status loaded = load_libraries(environment->load); !loaded.ok()) {
    refuse(std::string(loaded.message()));
  }
  // Never destroyed, because the signal thread may use it until the process ends.
  auto* worker = new Worker(WorkerOptions{.scheduler = environment->scheduler,
                                          .name = environment->name,
                                          .threads = environment->threads,
                                          .memory_limit = environment->memory_limit,
                                          .resources = environment->resources,
                                          .resource_group = environment->resource_group,
                                          .max_value_bytes = environment->max_value_bytes,
                                          .supervised = environment->supervisor != 0,
                                          .reconnect_timeout = environment->reconnect_timeout,
                                          .leave_when_idle = environment->leave_when_idle},
                            parts_of(*environment));
  std::thread([worker, grace = environment->grace, supervised = environment->supervisor != 0] {
    obey_signals(*worker, grace, supervised);
  }).detach();
  worker->start();
  const WorkerEnd end = worker->wait();
  if (end.reason == WorkerEnd::Reason::kRefused) {
    refuse(absl::StrCat("the scheduler at ", environment->scheduler, " refused this worker: ", end.text));
  }
  if (end.reason == WorkerEnd::Reason::kAbandoned) {
    log().error("{} gives up: {}", worker->name(), end.text);
    _exit(kExitAbandoned);
  }
  log().info("{} has stopped", worker->name());
  std::fflush(nullptr);
  if (end.reason == WorkerEnd::Reason::kRetired) _exit(kExitRetired);
  _exit(end.reason == WorkerEnd::Reason::kStuck ? kExitStuck : kExitLeft);
}

absl::Status load_libraries(const std::vector<std::string>& paths) {
  for (const std::string& path : paths) {
    // RTLD_LOCAL keeps the symbols of different versions of a library apart.
    if (dlopen(path.c_str(), RTLD_NOW | RTLD_LOCAL) != nullptr) continue;
    const std::string why = dlerror();
    if (absl::StrContains(why, "executable")) {
      return absl::InvalidArgumentError(absl::StrCat(path, " is a program, not a library: use --app ", path, "."));
    }
    return absl::NotFoundError(absl::StrCat("cannot load a library (--load): ", why));
  }
  return absl::OkStatus();
}

}  // namespace penstock::worker
