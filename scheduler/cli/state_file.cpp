#include "scheduler/cli/state_file.hpp"

#include <chrono>
#include <filesystem>
#include <stdexcept>
#include <system_error>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "runtime/persist/state_summary.hpp"

namespace penstock::cli {

#if PENSTOCK_HAS_PERSIST

nlohmann::json read_state_file(const std::string& path) {
  if (std::error_code unknown; std::filesystem::is_directory(path, unknown))
    throw std::runtime_error("'" + path + "' is a folder. Name the file that the program passes to persist()");
  const detail::StateSummary summary = detail::summary_of_state_file(path);
  nlohmann::json nodes = nlohmann::json::array();
  for (const detail::StateSummary::Node& node : summary.nodes) {
    nodes.push_back({{"name", detail::valid_utf8(node.name)},
                     {"kind", detail::valid_utf8(node.kind)},
                     {"keys", node.keys},
                     {"bytes", node.bytes},
                     {"position", detail::valid_utf8(node.position)},
                     {"signature", detail::valid_utf8(node.signature)}});
  }
  const auto unix_ms = [](std::chrono::system_clock::time_point time) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
  };
  return {{"format", summary.format},
          {"snapshot", summary.number},
          {"unix_ms", unix_ms(summary.taken_at)},
          {"age", unix_ms(std::chrono::system_clock::now()) - unix_ms(summary.taken_at)},
          {"file_bytes", summary.file_bytes},
          {"nodes", std::move(nodes)}};
}

#else

nlohmann::json read_state_file(const std::string& path) {
  throw std::runtime_error("cannot read '" + path +
                           "': this program was built without penstock::persist. Install SQLite, and build it with "
                           "-DPENSTOCK_BUILD_PERSIST=ON");
}

#endif

}  // namespace penstock::cli
