// Reads and copies the states of persist(), for `penstock state`.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

namespace penstock::cli {

// The options that choose among the states of a database.
struct StateOptions {
  std::string name;
  std::optional<std::size_t> shard;
};

// Both throw if a state cannot be read, or if penstock::persist was not built.
// Returns an array that describes the snapshot and the nodes of each state.
nlohmann::json read_states(const std::string& location, const StateOptions& options);
// Returns the number of the snapshot.
std::uint64_t copy_state(const std::string& from, const std::string& to, const StateOptions& options);

}  // namespace penstock::cli
