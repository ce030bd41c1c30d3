// Starts worker processes for an extension, which is a shared library with its own copy of Penstock
// (runtime/tasks/extension.hpp). Its host, such as Python, would not call penstock::init(), but the library may need the
// host's symbols. So the supervisor starts the host with the library in LD_PRELOAD. The library's initialiser then runs the
// worker, and the host's main() never begins.
#pragma once

#include <string>
#include <vector>

#include "worker/supervisor/pinned_file.hpp"
#include "worker/supervisor/surroundings.hpp"
#include "worker/system/environment.hpp"

// The section of the function that runs a worker in an extension. It marks the files that contain Penstock.
#define PENSTOCK_WORKER_SECTION ".penstock.worker"

namespace penstock::worker {

// The host of an extension that needs none. Any program without Penstock would do.
inline constexpr const char* kNeutralHost = "/usr/bin/env";

// Returns whether the program or library contains the client and the worker of Penstock.
bool contains_penstock(const std::string& path);

// Returns the variables that preload the first library that contains Penstock, and those before it. Returns none if there is
// no such library. The worker loads the libraries after it with dlopen().
Variables preload_variables(const std::vector<std::string>& libraries, const Surroundings& surroundings);

// Returns whether this process was started with these variables. If so, it restores LD_PRELOAD for the programs that tasks
// start, and runs the initialisers of the calling library that follow `running`. Call it only from that initialiser.
bool continue_preloaded_library(void (*running)());

}  // namespace penstock::worker
