// The command line of penstock-worker.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/access/credentials.hpp"
#include "worker/system/settings.hpp"

namespace penstock::worker {

struct ProgramOptions {
  WorkerSettings settings{.grace = std::chrono::seconds(8)};  // of each worker
  std::string app;                                            // empty: only libraries or uploaded programs
  std::vector<std::string> app_args;
  std::string token;                      // the scheduler's token
  proto_access::Credentials credentials;  // from the token and `settings.access`
  unsigned workers = 1;                   // the minimum
  unsigned max_workers = 1;               // if it is larger, the number follows the load
  std::string through;                    // the command of an engine; empty: the workers run on this machine
  bool accept_uploads = false;            // run programs that clients upload
  unsigned max_programs = 4;              // how many of them run at the same time
  std::string log_level = "info";
  unsigned ready_port = 0;  // 0: none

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
