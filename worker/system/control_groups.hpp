// The limits of this process's control groups (cgroups, versions 1 and 2). Containers and services are limited in this
// way. Limits of the parent groups count as well. `root` is empty except in tests, which have their own files.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace penstock::worker {

// Returns the limit in CPUs, or nothing if there is none.
std::optional<double> group_cpu_limit(const std::string& root = "");

// Returns the limit in bytes, or nothing if there is none.
std::optional<std::uint64_t> group_memory_limit(const std::string& root = "");

// Returns how many more bytes the groups may use, or nothing if they have no limit. Cached files count as free.
std::optional<std::uint64_t> group_memory_room(const std::string& root = "");

// Returns the default number of threads: the number of CPUs that this process may use, or fewer if its control groups
// limit the CPU time. A limit of 1.5 CPUs counts as 2. The result is at least 1.
unsigned usable_cpus();

}  // namespace penstock::worker
