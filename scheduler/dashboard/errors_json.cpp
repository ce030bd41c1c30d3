#include "scheduler/dashboard/errors_json.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <string_view>

#include "scheduler/dashboard/streams_json.hpp"
#include "scheduler/monitor/node_errors.hpp"
#include "scheduler/monitor/statistics.hpp"
#include "scheduler/monitor/text.hpp"

namespace penstock::scheduler {
namespace {

std::string_view kind_name(FailureKind kind) {
  switch (kind) {
    case FailureKind::kRaised:
      return "raised";
    case FailureKind::kWorkerLost:
      return "worker_lost";
    case FailureKind::kCodeNotAvailable:
      return "code_not_available";
    case FailureKind::kNoWorker:
      return "no_worker";
    case FailureKind::kBadArguments:
      return "bad_arguments";
    case FailureKind::kRefused:
      return "refused";
    case FailureKind::kCancelled:
      return "cancelled";
    case FailureKind::kInputLost:
      return "input_lost";
    case FailureKind::kTimedOut:
      return "timed_out";
  }
  return "unknown";
}

double rounded(std::chrono::duration<double, std::milli> time) { return std::round(time.count() * 100) / 100; }

std::string element_of(const ErrorSample& error) {
  if (error.position == 0) return std::to_string(error.id);
  return std::to_string(static_cast<std::uint64_t>(error.client_id)) + "-" + std::to_string(error.position);
}

nlohmann::json stream_of(const Snapshot& snapshot, const ErrorSample& error) {
  if (error.nodes.empty()) return nullptr;
  const auto ran = [&](const StreamNode& node) { return node.id == error.nodes.front(); };
  for (const StreamSnapshot& stream : snapshot.streams) {
    if (stream.client != error.client_id || std::none_of(stream.nodes.begin(), stream.nodes.end(), ran)) continue;
    return {{"id", stream_id(stream.client, stream.id)}, {"name", stream.name}};
  }
  return nullptr;
}

}  // namespace

nlohmann::json errors_json(const Snapshot& snapshot, std::size_t max_text) {
  nlohmann::json out = nlohmann::json::array();
  for (const ErrorSample& error : snapshot.errors) {
    const Failure& failure = error.failure;
    nlohmann::json deaths = nlohmann::json::array();
    for (const ErrorSample::Death& death : error.deaths) {
      deaths.push_back(
          {{"at", rounded(death.at - snapshot.started)}, {"worker", death.worker}, {"reason", death.reason}});
    }
    out.push_back({{"id", error.id},
                   {"at", rounded(error.at - snapshot.started)},
                   {"client", error.client},
                   {"task", failure.task},
                   {"kind", kind_name(failure.kind)},
                   {"type", shortened(failure.type, max_text)},
                   {"text", shortened(failure.text, max_text)},
                   {"worker", failure.worker},
                   {"attempt", failure.attempt},
                   {"element", element_of(error)},
                   {"stream", stream_of(snapshot, error)},
                   {"input_bytes", error.input_bytes},
                   {"submitted", rounded(error.submitted - snapshot.started)},
                   {"run", rounded(error.run)},
                   {"deaths", std::move(deaths)}});
  }
  return out;
}

nlohmann::json node_errors_json(const Snapshot& snapshot) {
  std::set<std::string_view> with_failed_tasks;
  for (const ErrorSample& error : snapshot.errors) {
    if (!error.nodes.empty()) with_failed_tasks.insert(error.client);
  }
  nlohmann::json out = nlohmann::json::array();
  for (const NodeErrorSnapshot& node : snapshot.node_errors) {
    if (out.size() == Statistics::kErrors) break;
    if (node.of_tasks && node.last.origin.empty() && with_failed_tasks.contains(node.client_name)) continue;
    out.push_back({{"client", node.client_name},
                   {"stream", {{"id", stream_id(node.client, node.stream)}, {"name", node.stream_name}}},
                   {"node", {{"id", node.node}, {"name", node.node_name}}},
                   {"failed", node.failed},
                   {"at", rounded(node.last.at - snapshot.started)},
                   {"type", node.last.type},
                   {"text", node.last.text}});
    if (!node.last.origin.empty()) out.back()["origin"] = node.last.origin;
  }
  return out;
}

RecentErrors recent_errors(const Snapshot& snapshot) {
  std::uint64_t single_tasks = 0, stream_tasks = 0, gathered = 0, in_programs = 0;
  for (const ErrorSample& error : snapshot.errors) {
    if (snapshot.at - error.at < kRecentErrors) ++(error.nodes.empty() ? single_tasks : stream_tasks);
  }
  for (const NodeErrorSnapshot& node : snapshot.node_errors) (node.of_tasks ? gathered : in_programs) += node.recent;
  // The scheduler sees the errors of a stream's tasks first, but only gather() sees all errors of a batch.
  return {single_tasks + std::max(stream_tasks, gathered) + in_programs,
          single_tasks + stream_tasks < Statistics::kErrors && snapshot.streams_left_out == 0 &&
              snapshot.node_errors.size() < NodeErrors::kMostNodesWithErrors};
}

nlohmann::json exits_json(const Snapshot& snapshot, std::size_t max_output) {
  nlohmann::json out = nlohmann::json::array();
  for (const WorkerExitSnapshot& exit : snapshot.exits) {
    nlohmann::json running = nlohmann::json::array();
    for (const WorkerExitSnapshot::Running& each : exit.running) {
      running.push_back({{"task", each.task}, {"client", each.client}, {"number", each.number}});
    }
    const std::string_view output = exit.output;
    out.push_back({{"worker", exit.worker},
                   {"at", rounded(exit.at - snapshot.started)},
                   {"reason", exit.reason},
                   {"running", std::move(running)},
                   {"output", output.substr(output.size() - std::min(output.size(), max_output))},
                   {"back", exit.back ? nlohmann::json(rounded(*exit.back)) : nlohmann::json()}});
  }
  return out;
}

}  // namespace penstock::scheduler
