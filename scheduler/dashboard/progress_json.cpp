// Converts the progress of futures and streams to JSON.
#include "scheduler/dashboard/progress_json.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <optional>
#include <utility>

namespace penstock::scheduler {
namespace {

nlohmann::json time_left_json(std::optional<double> seconds) {
  constexpr double kMostSeconds = 1e9;
  return seconds ? nlohmann::json(1000 * std::ceil(std::min(*seconds, kMostSeconds))) : nlohmann::json();
}

nlohmann::json function_json(const FunctionSnapshot& one) {
  return {{"name", one.name},
          {"total", one.ended() + one.unfinished()},
          {"done", one.done},
          {"failed", one.failed},
          {"cancelled", one.cancelled},
          {"running", one.running},
          {"queued", one.ready - one.running},
          {"blocked", one.blocked},
          {"mean", one.done == 0 ? 0 : static_cast<double>(one.run_us) / 1000 / static_cast<double>(one.done)},
          {"left", time_left_json(one.seconds_left)}};
}

const char* state_of_futures(const FuturesSnapshot& program) {
  if (program.ended) return program.is_lost ? "lost" : "ended";
  return program.has_unfinished() ? "running" : "idle";
}

}  // namespace

nlohmann::json futures_json(const Snapshot& snapshot) {
  nlohmann::json out = nlohmann::json::array();
  for (const FuturesSnapshot& program : snapshot.futures) {
    nlohmann::json functions = nlohmann::json::array(), ended;
    for (const FunctionSnapshot& function : program.functions) functions.push_back(function_json(function));
    if (program.ended) ended = (*program.ended - snapshot.started) / std::chrono::milliseconds(1);
    out.push_back({{"client", {{"id", static_cast<std::uint64_t>(program.client)}, {"name", program.name}}},
                   {"state", state_of_futures(program)},
                   {"ended", std::move(ended)},
                   {"functions", std::move(functions)}});
  }
  return out;
}

nlohmann::json input_json(const StreamInput& input) {
  return {{"done", input.done},
          {"total", input.total},
          {"unit", input.is_in_bytes ? "bytes" : "elements"},
          {"left", time_left_json(input.seconds_left)}};
}

}  // namespace penstock::scheduler
