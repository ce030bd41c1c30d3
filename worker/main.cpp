// penstock-worker: starts and supervises worker processes.
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <spdlog/common.h>

#include "proto/log.hpp"
#include "runtime/tasks/extension.hpp"
#include "worker/log.hpp"
#include "worker/options.hpp"
#include "worker/process.hpp"
#include "worker/supervisor/launcher.hpp"
#include "worker/supervisor/orphans.hpp"
#include "worker/supervisor/pinned_file.hpp"
#include "worker/supervisor/preload.hpp"
#include "worker/supervisor/program_host.hpp"
#include "worker/supervisor/supervisor.hpp"
#include "worker/system/lifetime.hpp"
#include "worker/system/process_stat.hpp"
#include "worker/system/ready_port.hpp"
#include "worker/system/stop_signals.hpp"
#include "worker/worker_parts.hpp"

namespace penstock::worker {
namespace {

using Supervisors = std::vector<std::unique_ptr<Supervisor>>;

constexpr int kReadyCheckMs = 200;

// Returns the options that workers of any program have.
SupervisorOptions worker_options(const ProgramOptions& program) {
  SupervisorOptions options;
  options.settings = program.settings;
  options.credentials = program.credentials;
  options.workers_here = program.workers;
  if (program.through.empty()) options.settings.site = options.settings.name;
  if (!options.settings.max_value_bytes && program.through.empty()) {
    options.settings.max_value_bytes = default_value_bytes(program.settings.memory_limit, program.max_workers);
  }
  return options;
}

// Returns the options of the workers for --app and --load.
SupervisorOptions app_options(const ProgramOptions& program) {
  SupervisorOptions options = worker_options(program);
  // Without --app, the workers run penstock-worker itself, which loads the libraries, unless one has its own Penstock.
  const bool has_extension = std::ranges::any_of(program.settings.load, detail::contains_penstock);
  const char* const loader = has_extension ? kNeutralHost : kThisProgram;
  options.program = program.app.empty() ? loader : program.app;
  options.args = program.app_args;
  return options;
}

SupervisorOptions supervisor_options(const ProgramOptions& program, unsigned index, std::function<void()> on_end) {
  SupervisorOptions options = app_options(program);
  if (program.workers > 1) options.settings.name += "-" + std::to_string(index + 1);
  options.take_share_of_units(index, program.workers);
  options.on_end = std::move(on_end);
  return options;
}

// Returns null without --accept-uploads.
std::unique_ptr<ProgramHost> make_host(const ProgramOptions& program, std::function<void()> on_end) {
  if (!program.accept_uploads) return nullptr;
  log().warn(
      "--accept-uploads: anyone who can submit tasks to the scheduler at {} can run any program on this machine, with "
      "the rights of user id {}",
      program.settings.scheduler, getuid());
  ProgramHostOptions options;
  options.worker = worker_options(program);
  options.workers = program.workers;
  options.max_programs = program.max_programs;
  options.on_end = std::move(on_end);
  return std::make_unique<ProgramHost>(std::move(options));
}

bool all_ended(Supervisors& supervisors) {
  return std::all_of(supervisors.begin(), supervisors.end(),
                     [](auto& supervisor) { return supervisor->wait_for(std::chrono::milliseconds(0)).has_value(); });
}

bool all_were_connected(const Supervisors& supervisors) {
  return std::all_of(supervisors.begin(), supervisors.end(),
                     [](const auto& supervisor) { return supervisor->was_connected(); });
}

int exit_code(Supervisors& supervisors) {
  const bool all_well = std::all_of(supervisors.begin(), supervisors.end(), [](auto& supervisor) {
    return supervisor->wait().reason == SupervisorEnd::Reason::kStopped;
  });
  return all_well ? kExitLeft : kExitRefused;
}

// The first signal lets running tasks finish, and the second one stops the workers at once. `ready` may be null.
int run(const ProgramOptions& program, const ReadyPort* ready) {
  const int end_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  const auto on_end = [end_fd] {
    const std::uint64_t one = 1;
    [[maybe_unused]] const ssize_t written = write(end_fd, &one, sizeof one);
  };
  Supervisors supervisors;
  const bool has_tasks = !program.app.empty() || !program.settings.load.empty();
  for (unsigned index = 0; has_tasks && index < program.workers; ++index) {
    supervisors.push_back(std::make_unique<Supervisor>(supervisor_options(program, index, on_end)));
  }
  const std::unique_ptr<ProgramHost> host = make_host(program, on_end);
  for (auto& supervisor : supervisors) supervisor->start();
  if (host) host->start();

  std::array<pollfd, 2> wanted{{{stop_signal_fd(), POLLIN, 0}, {end_fd, POLLIN, 0}}};
  unsigned signals = 0;
  // If there are also workers for --app or --load, the program ends with them.
  while (supervisors.empty() ? !host->has_ended() : !all_ended(supervisors)) {
    poll(wanted.data(), wanted.size(), ready != nullptr ? kReadyCheckMs : -1);
    if (ready != nullptr && (supervisors.empty() ? host->was_connected() : all_were_connected(supervisors))) {
      ready->answer();
    }
    std::uint64_t count = 0;
    [[maybe_unused]] const ssize_t taken = read(end_fd, &count, sizeof count);
    if (!wait_for_stop_signal(std::chrono::milliseconds(0))) continue;
    const bool is_repeated = is_stop_repeated(++signals);
    for (auto& supervisor : supervisors) supervisor->request_stop(is_repeated);
    if (host) host->request_stop(is_repeated);
  }
  return host && !host->refusal().empty() ? kExitRefused : exit_code(supervisors);
}

// The same for workers that an engine places, or whose number follows the load.
int launch(const ProgramOptions& program, const ReadyPort* ready) {
  Launcher launcher({app_options(program), program.through, program.workers, program.max_workers,
                     program.settings.reconnect_timeout});
  unsigned signals = 0;
  while (true) {
    if (const auto end = launcher.wait_for(std::chrono::milliseconds(100))) {
      return end->reason == SupervisorEnd::Reason::kStopped ? kExitLeft : kExitRefused;
    }
    if (ready != nullptr && launcher.was_connected()) ready->answer();
    if (wait_for_stop_signal(std::chrono::milliseconds(0))) launcher.request_stop(is_stop_repeated(++signals));
  }
}

}  // namespace
}  // namespace penstock::worker

int main(int argc, char** argv) {
  using namespace penstock::worker;
  leave_orphans_to_parent();
  if (started_as_worker()) run_worker_process();
  ParsedOptions parsed = parse_options(argc, argv);
  if (!parsed.options) {
    std::fputs(parsed.text.c_str(), parsed.exit_code == 0 ? stdout : stderr);
    return parsed.exit_code;
  }
  const std::string& level = parsed.options->log_level;
  setenv(penstock::proto_log::kEnvironment, level.c_str(), 1);  // for the worker processes
  log().set_level(spdlog::level::from_str(level));
  stop_signal_fd();
  if (parsed.options->settings.name.empty()) parsed.options->settings.name = default_worker_name();
  // Each worker that an engine places has a lifetime of its own, which begins when it starts.
  if (parsed.options->through.empty()) begin_lifetime(parsed.options->settings);
  std::unique_ptr<ReadyPort> ready;
  if (parsed.options->ready_port != 0) {
    auto reserved = ReadyPort::reserve(static_cast<std::uint16_t>(parsed.options->ready_port));
    if (!reserved.ok()) {
      log().error("{}. Choose another --ready-port", std::string(reserved.status().message()));
      return kExitRefused;
    }
    ready = *std::move(reserved);
  }
  return parsed.options->needs_launcher() ? launch(*parsed.options, ready.get()) : run(*parsed.options, ready.get());
}
