#include "worker/options.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <sstream>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"

#include "proto/address.hpp"
#include "proto/command_line.hpp"
#include "proto/limits.hpp"
#include "proto/printable.hpp"
#include "proto/resources.hpp"
#include "runtime/tasks/extension.hpp"

namespace penstock::worker {
namespace {

constexpr unsigned kMaxWorkers = 1024;
constexpr unsigned kMaxThreads = 1024;
constexpr unsigned kMaxPrograms = 64;
constexpr std::chrono::seconds kIdleInRange{60};

using proto_command_line::CommandLine;

// Reads "4" or "2..32". Returns the reason if the text is invalid.
std::string read_workers(const std::string& text, ProgramOptions& options) {
  const std::vector<std::string> ends = absl::StrSplit(text, "..");
  if (ends.size() > 2 || !absl::SimpleAtoi(ends.front(), &options.workers) ||
      !absl::SimpleAtoi(ends.back(), &options.max_workers) || options.max_workers < std::max(options.workers, 1U) ||
      options.max_workers > kMaxWorkers) {
    return absl::StrCat("must be a number from 1 to ", kMaxWorkers, " or a range such as 2..32, but is ", text);
  }
  return "";
}

void declare(CommandLine& line, ProgramOptions& options) {
  line.add_config_file();
  line.add_text({"--scheduler", "ADDRESS", "PENSTOCK_SCHEDULER",
                 "Address of the scheduler, host:port\nDefault: the one in the access file, or else 127.0.0.1:8786"},
                options.settings.scheduler);
  line.add_text({"--access", "FILE", "PENSTOCK_ACCESS",
                 "Access file such as worker.json, from the scheduler's access folder. Turns TLS on"},
                options.settings.access);
  line.add_text({"--app", "PROGRAM", "PENSTOCK_APP",
                 "Program whose tasks the workers run. Its main() must begin with penstock::init(),\n"
                 "unless it is the host of a library that contains Penstock"},
                options.app);
  line.add_arguments({"app_args", "...", "", "Arguments for the program. Write -- before arguments that begin with -"},
                     options.app_args);
  line.add_list({"--load", "LIBRARY", "PENSTOCK_LOAD",
                 "Shared library with tasks. Can be repeated; separate paths by : in the environment"},
                options.settings.load, ':');
  line.add_number(
      {"--threads", "N", "PENSTOCK_WORKER_THREADS", "Threads of each worker. 0 means one for each CPU that it may use"},
      options.settings.threads, 0, kMaxThreads);
  line.add_text({"--name", "NAME", "PENSTOCK_WORKER_NAME",
                 "Name of the worker in logs and the dashboard. It must be unique\n"
                 "Default: host name, process id and random letters"},
                options.settings.name);
  line.add_size({"--memory-limit", "SIZE", "PENSTOCK_WORKER_MEMORY_LIMIT",
                 "Memory limit of each worker process, such as 4GiB. One that exceeds it by 20 % is restarted.\n"
                 "0 means unlimited"},
                options.settings.memory_limit);
  line.add_text(
      {"--resources", "RESOURCES", "PENSTOCK_WORKER_RESOURCES",
       "Resources of each worker that tasks can request, such as \"gpu=1, licence=2\".\n"
       "Named units, as in \"gpu=[0,1]\", are divided among the workers; gpu also sets CUDA_VISIBLE_DEVICES.\n"
       "The worker also has its memory limit as \"memory\", unless you set that here"},
      options.settings.resources);
  line.add_size({"--max-value-bytes", "SIZE", "PENSTOCK_WORKER_MAX_VALUE_BYTES",
                 "Maximum size of all results that are stored on each worker, such as 4GiB\n"
                 "Default: half of its memory limit, or of its share of the machine's memory"},
                options.settings.max_value_bytes);
  line.add_secret({"--token", "SECRET", "PENSTOCK_TOKEN",
                   "Secret of a scheduler without TLS. Better set the environment variable:\n"
                   "other users of this machine can read command lines"},
                  options.token);
  line.add_duration(
      {"--grace", "SECONDS", "PENSTOCK_GRACE",
       "Time for running tasks to finish after SIGTERM or SIGINT. After that they run again on other workers"},
      options.settings.grace);
  line.add_duration({"--lifetime", "SECONDS", "PENSTOCK_LIFETIME",
                     "Exit within this time, such as the time limit of a batch job. A worker gets no task that\n"
                     "it probably cannot finish. With --through, each worker has this time. 0 means unlimited"},
                    options.settings.lifetime);
  line.add_duration({"--reconnect-timeout", "SECONDS", "PENSTOCK_RECONNECT_TIMEOUT",
                     "Exit if the scheduler has been unreachable for this long. 0 means unlimited"},
                    options.settings.reconnect_timeout);
  line.add_custom({"--workers", "N", "PENSTOCK_WORKERS",
                   "Number of worker processes. With a range such as 2..32, the number follows the load"},
                  "1", [&options](const std::string& text) { return read_workers(text, options); });
  line.add_text({"--through", "COMMAND", "PENSTOCK_THROUGH",
                 "Start each worker with this command before its own, such as \"srun -n1 -c8\" or \"ssh HOST\".\n"
                 "The program must have the same path on the other machine"},
                options.through);
  line.add_duration({"--leave-when-idle", "SECONDS", "PENSTOCK_LEAVE_WHEN_IDLE",
                     "A worker exits after this time without tasks and stored values, such as 60s. 0 means never.\n"
                     "With a range for --workers, the minimum stays, and 0 means 60s for the others"},
                    options.settings.leave_when_idle);
  line.add_flag({"--accept-uploads", "", "PENSTOCK_ACCEPT_UPLOADS",
                 "Run programs that clients upload. Anyone who can submit tasks can then run any program here"},
                options.accept_uploads);
  line.add_number(
      {"--max-programs", "N", "PENSTOCK_MAX_PROGRAMS", "Maximum number of uploaded programs that run at the same time"},
      options.max_programs, 1, kMaxPrograms);
  line.add_number({"--ready-port", "PORT", "PENSTOCK_READY_PORT",
                   "TCP port for readiness probes. It opens when the workers have connected to the scheduler,\n"
                   "and then stays open. 0 means none"},
                  options.ready_port, 0, 65535);
  line.add_log_level(options.log_level);
}

absl::Status check_program(const std::string& path) {
  struct stat facts {};
  if (stat(path.c_str(), &facts) != 0) {
    return absl::NotFoundError(absl::StrCat("there is no program ", path));
  }
  if (!S_ISREG(facts.st_mode)) {
    return absl::InvalidArgumentError(absl::StrCat(path, " is not a file"));
  }
  if (access(path.c_str(), X_OK) != 0) {
    return absl::PermissionDeniedError(absl::StrCat(
        path, " is not executable", absl::EndsWith(path, ".so") ? absl::StrCat(": use --load ", path) : ""));
  }
  return absl::OkStatus();
}

absl::Status read_credentials(ProgramOptions& options) {
  auto credentials =
      proto_access::Credentials::from_file(options.settings.access, proto_access::Role::kWorker, options.token);
  absl::Status status = credentials.ok() ? credentials->refresh() : credentials.status();
  if (!status.ok()) return status;
  options.credentials = *std::move(credentials);
  if (options.settings.scheduler.empty()) options.settings.scheduler = options.credentials.current_address("");
  if (options.settings.scheduler.empty()) options.settings.scheduler = WorkerSettings().scheduler;
  if (!options.accept_uploads || !options.credentials.uses_tls()) return status;
  const proto_access::Holder holder = options.credentials.access()->holder;
  if (holder.role == proto_access::Role::kWorker) return status;
  return absl::InvalidArgumentError(absl::StrCat("--accept-uploads would give ", holder.in_words(),
                                                 " to uploaded programs. Use the access file of a worker"));
}

absl::Status check_copies(const ProgramOptions& options) {
  std::vector<std::string> files = options.settings.load;
  files.insert(files.begin(), options.app);
  std::erase_if(files, [](const std::string& path) { return !detail::contains_penstock(path); });
  if (files.size() < 2) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      files[0], " and ", files[1],
      " each contain a copy of Penstock, and one worker cannot run both. Start a penstock-worker for each, or link the "
      "second with penstock::plugin"));
}

absl::Status check(ProgramOptions& options) {
  if (absl::Status status = read_credentials(options); !status.ok()) return status;
  auto address = proto_address::complete(options.settings.scheduler);
  if (!address.ok()) return address.status();
  options.settings.scheduler = *address;
  const auto resources = proto_resources::parse_with_units(options.settings.resources);
  if (!resources.ok()) return absl::InvalidArgumentError(absl::StrCat("--resources: ", resources.status().message()));
  if (!resources->units.empty() && options.through.empty() && options.workers < options.max_workers) {
    return absl::InvalidArgumentError(
        "--resources: named units are divided among the workers of this machine, so --workers must be a fixed number");
  }
  if (options.app.empty() && options.settings.load.empty() && !options.accept_uploads) {
    return absl::InvalidArgumentError(
        "nothing to run. Name a program with --app ./myapp or a library with --load libtasks.so, or accept "
        "the programs of clients with --accept-uploads");
  }
  if (options.app.empty() && !options.app_args.empty()) {
    // The argument may be the second word of a token without quotes.
    const std::string argument = options.token.empty() ? options.app_args.front() : "***";
    return absl::InvalidArgumentError(
        absl::StrCat("\"", argument, "\" is an argument for a program, but there is no --app"));
  }
  if (options.accept_uploads && (options.needs_launcher() || options.settings.leave_when_idle.count() > 0)) {
    return absl::InvalidArgumentError(
        "--accept-uploads works only with a fixed number of workers on this machine. Remove --through, "
        "--leave-when-idle and the range of --workers, or use --app");
  }
  if (options.workers < options.max_workers && options.settings.leave_when_idle.count() == 0)
    options.settings.leave_when_idle = kIdleInRange;
  // A file with an absolute path may exist only where the engine places the workers, for example in an image.
  const auto is_here = [&](const std::string& path) { return options.through.empty() || !path.starts_with('/'); };
  for (const std::string& library : options.settings.load) {
    if (is_here(library) && absl::StrContains(library, '/') && access(library.c_str(), R_OK) != 0) {
      return absl::NotFoundError(absl::StrCat("there is no library ", library));
    }
  }
  if (absl::Status status = check_copies(options); !status.ok()) return status;
  return options.app.empty() || !is_here(options.app) ? absl::OkStatus() : check_program(options.app);
}

}  // namespace

ParsedOptions parse_options(int argc, const char* const* argv) {
  ParsedOptions parsed;
  ProgramOptions options;
  CommandLine line("penstock-worker",
                   "Runs tasks for a Penstock scheduler, in worker processes that are restarted when they die.");
  options.settings.scheduler.clear();
  declare(line, options);
  std::ostringstream text;
  if (const auto code = line.parse(argc, argv, text, text)) {
    parsed.exit_code = *code;
    parsed.text = text.str();
    return parsed;
  }
  if (const absl::Status status = check(options); !status.ok()) {
    parsed.exit_code = 2;
    parsed.text = absl::StrCat("penstock-worker: ", proto_text::printable(std::string(status.message())), "\n");
    return parsed;
  }
  parsed.options = std::move(options);
  return parsed;
}

}  // namespace penstock::worker
