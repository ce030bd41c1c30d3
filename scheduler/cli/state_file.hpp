// Reads a state file of persist(), for `penstock state`.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

namespace penstock::cli {

// Describes the snapshot and its nodes. Throws if the file cannot be read, or if penstock::persist was not built.
nlohmann::json read_state_file(const std::string& path);

}  // namespace penstock::cli
