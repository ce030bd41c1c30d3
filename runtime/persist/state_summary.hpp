// Describes and copies states, for the command `penstock state`.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/state/reshard/readiness.hpp"

namespace penstock::detail {

struct StateSummary {
  struct Node {
    std::string name;
    std::string kind;
    std::uint64_t keys = 0;
    std::uint64_t bytes = 0;
    std::string position;
    std::string signature;  // one line for each type or setting
  };

  std::uint64_t format = 0;
  std::uint64_t number = 0;  // of the snapshot
  std::chrono::system_clock::time_point taken_at;
  std::uint64_t file_bytes = 0;
  std::vector<Node> nodes;
  std::size_t shard = 0;
  std::size_t shards = 1;
  std::string name = {};         // only in PostgreSQL
  std::string holder = {};       // the same; empty if nobody runs it
  std::uint64_t mail_bytes = 0;  // that it has not read
  std::size_t next_shards = 0;   // while the number of shards is changing
  bool is_former = false;        // the new shards continue from it
};

// Chooses among the states of a database.
struct StateChoice {
  std::string name = {};
  std::optional<std::size_t> shard = {};
};

// Describes a state file, or the chosen states of a database. There is at least one. Throws Error.
std::vector<StateSummary> summaries_of_states(const std::string& location, const StateChoice& choice);
// Each location is a file or a database. It replaces no state. Returns the number of the snapshot. Throws Error.
std::uint64_t copy_state(const std::string& from, const std::string& to, StateChoice choice);
// See StateServer::reshard(). The name may be empty if the database has only one. Throws Error.
ReshardResult reshard_state(const std::string& address, ReshardRequest request);

// Reads a temporary copy, so that it neither needs the lock of a running program nor keeps one from starting. Throws
// Error. Do not call it in that program: closing the file would release its lock.
StateSummary summary_of_state_file(const std::string& path);

}  // namespace penstock::detail
