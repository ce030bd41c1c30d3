#include "worker/options.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <memory>
#include <sstream>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"

#include "proto/address.hpp"
#include "proto/config_file.hpp"
#include "proto/limits.hpp"
#include "proto/resources.hpp"

namespace penstock::worker {
namespace {

constexpr unsigned kMaxWorkers = 1024;
constexpr unsigned kMaxThreads = 1024;
constexpr unsigned kMaxPrograms = 64;
constexpr std::chrono::seconds kIdleInRange{60};

using proto_config::add_seconds;

// Reads "4" or "2..32".
void read_workers(const std::string& text, ProgramOptions& options) {
  const std::vector<std::string> ends = absl::StrSplit(text, "..");
  if (ends.size() > 2 || !absl::SimpleAtoi(ends.front(), &options.workers) ||
      !absl::SimpleAtoi(ends.back(), &options.max_workers) || options.max_workers < std::max(options.workers, 1U) ||
      options.max_workers > kMaxWorkers) {
    throw CLI::ValidationError("--workers", absl::StrCat("must be a number from 1 to ", kMaxWorkers,
                                                         " or a range such as 2..32, but is ", text));
  }
}

void declare(CLI::App& app, ProgramOptions& options) {
  app.set_version_flag("--version", PENSTOCK_VERSION, "Print the version and exit");
  app.formatter(std::make_shared<proto_config::HelpFormatter>());
  proto_config::add_config_file(app);
  app.add_option("--scheduler", options.scheduler, "Address of the scheduler, host:port")
      ->type_name("ADDRESS")
      ->envname("PENSTOCK_SCHEDULER")
      ->default_val("127.0.0.1:8786");
  app.add_option("--app", options.app,
                 "Program whose tasks the workers run. Its main() must begin with penstock::init()")
      ->type_name("PROGRAM")
      ->envname("PENSTOCK_APP");
  app.add_option("app_args", options.app_args, "Arguments for the program. Write -- before arguments that begin with -")
      ->type_name("...");
  app.add_option("--load", options.load,
                 "Shared library with tasks. Can be repeated; separate paths by : in the environment")
      ->type_name("LIBRARY")
      ->envname("PENSTOCK_LOAD")
      ->delimiter(':')
      ->allow_extra_args(false);
  app.add_option("--threads", options.threads, "Threads of each worker. 0 means one for each CPU that it may use")
      ->type_name("N")
      ->capture_default_str()
      ->envname("PENSTOCK_WORKER_THREADS")
      ->check(CLI::Range(0u, kMaxThreads));
  app.add_option("--name", options.name,
                 "Name of the worker in logs and the dashboard. It must be unique\n"
                 "Default: host name, process id and random letters")
      ->type_name("NAME")
      ->envname("PENSTOCK_WORKER_NAME");
  app.add_option("--memory-limit", options.memory_limit,
                 "Memory limit of each worker, such as 4GiB. A worker that exceeds it by 20 % is restarted.\n"
                 "0 means unlimited")
      ->type_name("SIZE")
      ->capture_default_str()
      ->envname("PENSTOCK_WORKER_MEMORY_LIMIT")
      ->transform(CLI::AsSizeValue(true))
      ->transform(proto_config::plain_number());  // runs first
  app.add_option("--resources", options.resources,
                 "Resources of each worker that tasks can request, such as \"gpu=1, licence=2\".\n"
                 "The worker also has its memory limit as \"memory\", unless you set that here")
      ->type_name("RESOURCES")
      ->envname("PENSTOCK_WORKER_RESOURCES");
  app.add_option("--max-value-bytes", options.max_value_bytes,
                 "Maximum size of all results that are stored on each worker, such as 4GiB\n"
                 "Default: half of its memory limit, or of its share of the machine's memory")
      ->type_name("SIZE")
      ->envname("PENSTOCK_WORKER_MAX_VALUE_BYTES")
      ->transform(CLI::AsSizeValue(true))
      ->transform(proto_config::plain_number());  // runs first
  app.add_option("--token", options.token,
                 "Secret of the scheduler. Better set the environment variable:\n"
                 "other users of this machine can read command lines")
      ->type_name("SECRET")
      ->envname("PENSTOCK_TOKEN");
  add_seconds(app, "--grace", "PENSTOCK_GRACE", options.grace,
              "Time for running tasks to finish after SIGTERM or SIGINT. After that they run again on other workers");
  add_seconds(app, "--reconnect-timeout", "PENSTOCK_RECONNECT_TIMEOUT", options.reconnect_timeout,
              "Exit if the scheduler has been unreachable for this long. 0 means unlimited");
  app.add_option_function<std::string>(
         "--workers", [&options](const std::string& text) { read_workers(text, options); },
         "Number of worker processes. With a range such as 2..32, the number follows the load")
      ->type_name("N")
      ->default_str("1")
      ->envname("PENSTOCK_WORKERS");
  app.add_option("--through", options.through,
                 "Start each worker with this command before its own, such as \"srun -n1 -c8\" or \"ssh HOST\".\n"
                 "The program must have the same path on the other machine")
      ->type_name("COMMAND")
      ->envname("PENSTOCK_THROUGH");
  add_seconds(app, "--leave-when-idle", "PENSTOCK_LEAVE_WHEN_IDLE", options.leave_when_idle,
              "A worker exits after this time without tasks and stored values, such as 60s. 0 means never.\n"
              "With a range for --workers, the minimum stays, and 0 means 60s for the others");
  app.add_flag("--accept-uploads", options.accept_uploads,
               "Run programs that clients upload. Anyone who can submit tasks can then run any program here")
      ->envname("PENSTOCK_ACCEPT_UPLOADS");
  app.add_option("--max-programs", options.max_programs,
                 "Maximum number of uploaded programs that run at the same time")
      ->type_name("N")
      ->envname("PENSTOCK_MAX_PROGRAMS")
      ->check(CLI::Range(1u, kMaxPrograms))
      ->capture_default_str();
  app.add_option("--log-level", options.log_level, "Least severe messages to log: debug, info, warn, error or off")
      ->type_name("LEVEL")
      ->capture_default_str()
      ->envname("PENSTOCK_LOG_LEVEL")
      ->check(CLI::IsMember({"debug", "info", "warn", "error", "off"}));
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

absl::Status check(ProgramOptions& options) {
  auto address = proto_address::complete(options.scheduler);
  if (!address.ok()) return address.status();
  options.scheduler = *address;
  if (const auto resources = proto_resources::parse(options.resources); !resources.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("--resources: ", resources.status().message()));
  }
  if (options.app.empty() && options.load.empty() && !options.accept_uploads) {
    return absl::InvalidArgumentError(
        "nothing to run. Name a program with --app ./myapp or a library with --load libtasks.so, or accept "
        "the programs of clients with --accept-uploads");
  }
  if (options.app.empty() && !options.app_args.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", options.app_args.front(), "\" is an argument for a program, but there is no --app"));
  }
  if (options.accept_uploads && (options.needs_launcher() || options.leave_when_idle.count() > 0)) {
    return absl::InvalidArgumentError(
        "--accept-uploads works only with a fixed number of workers on this machine. Remove --through, "
        "--leave-when-idle and the range of --workers, or use --app");
  }
  if (options.workers < options.max_workers && options.leave_when_idle.count() == 0)
    options.leave_when_idle = kIdleInRange;
  // A file with an absolute path may exist only where the engine places the workers, for example in an image.
  const auto is_here = [&](const std::string& path) { return options.through.empty() || !path.starts_with('/'); };
  for (const std::string& library : options.load) {
    if (is_here(library) && absl::StrContains(library, '/') && access(library.c_str(), R_OK) != 0) {
      return absl::NotFoundError(absl::StrCat("there is no library ", library));
    }
  }
  return options.app.empty() || !is_here(options.app) ? absl::OkStatus() : check_program(options.app);
}

}  // namespace

ParsedOptions parse_options(int argc, const char* const* argv) {
  ParsedOptions parsed;
  ProgramOptions options;
  CLI::App app("Runs tasks for a Penstock scheduler, in worker processes that are restarted when they die.",
               "penstock-worker");
  declare(app, options);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    std::ostringstream text;
    parsed.exit_code = app.exit(error, text, text);
    parsed.text = text.str();
    return parsed;
  }
  if (const absl::Status status = check(options); !status.ok()) {
    parsed.exit_code = 2;
    parsed.text = absl::StrCat("penstock-worker: ", status.message(), "\n");
    return parsed;
  }
  parsed.options = std::move(options);
  return parsed;
}

}  // namespace penstock::worker
