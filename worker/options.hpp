// The command line of penstock-worker.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace penstock::worker {

struct ProgramOptions {
  std::string scheduler = "127.0.0.1:8786";  // host:port, with the default port added
  std::string app;                           // empty: only libraries or uploaded programs
  std::vector<std::string> app_args;
  std::vector<std::string> load;
  unsigned threads = 0;            // of each worker; 0: one for each CPU that it may use
  std::string name;                // empty: a unique name
  std::uint64_t memory_limit = 0;  // of each worker, in bytes; 0: unlimited
  std::string resources;           // of each worker
  // For all stored results of each worker. Empty: half of the memory limit, or of the worker's share of the machine.
  std::optional<std::uint64_t> max_value_bytes;
  std::string token;                               // the scheduler's token
  std::chrono::milliseconds grace{8000};           // for running tasks to finish after a signal
  std::chrono::milliseconds reconnect_timeout{0};  // exit after this time without a scheduler; 0: unlimited
  std::chrono::milliseconds leave_when_idle{0};    // 0: never
  unsigned workers = 1;                            // the minimum
  unsigned max_workers = 1;                        // if it is larger, the number follows the load
  std::string through;                             // the command of an engine; empty: the workers run on this machine
  bool accept_uploads = false;                     // run programs that clients upload
  unsigned max_programs = 4;                       // how many of them run at the same time
  std::string log_level = "info";

  bool needs_launcher() const { return !through.empty() || workers < max_workers; }
};

struct ParsedOptions {
  std::optional<ProgramOptions> options;  // empty: print the text and exit
  int exit_code = 0;
  std::string text;
};

// Reads options from the command line, then the environment, then the file that --config names.
ParsedOptions parse_options(int argc, const char* const* argv);

}  // namespace penstock::worker
