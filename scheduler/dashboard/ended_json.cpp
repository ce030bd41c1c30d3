// Describes a stream that has ended as JSON, so that the dashboard can show how and why it ended.
#include "scheduler/dashboard/ended_json.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>

#include "scheduler/dashboard/streams_json.hpp"

namespace penstock::scheduler {

const char* name_of(EndedStream::How how) {
  switch (how) {
    case EndedStream::How::kFinished:
      return "finished";
    case EndedStream::How::kFailed:
      return "failed";
    case EndedStream::How::kLost:
      return "lost";
    case EndedStream::How::kUnknown:
      break;
  }
  return "ended";
}

nlohmann::json ended_json(const EndedStream& stream, const Snapshot& snapshot) {
  const auto whole_ms = [](Duration time) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
  };
  const StreamSnapshot& last = *stream.last;
  // If several copies of a program share the job, the text names the shard of this one.
  const std::string shard =
      last.copies && last.copies->shards.size() > 1 ? " (shard " + std::to_string(last.copies->own) + ")" : "";
  const std::string text = "The stream " + last.name + shard + " of " + last.client_name +
                           (stream.how == EndedStream::How::kLost ? " was " : " has ") + name_of(stream.how) +
                           (stream.is_incomplete ? " with incomplete results" : "") +
                           (stream.reason.empty() ? "" : ": " + stream.reason) + ".";
  return {{"id", stream_id(last.client, last.id)},
          {"row", stream_id(last.row().first, last.row().second)},
          {"name", last.name},
          {"client", {{"id", static_cast<std::uint64_t>(last.client)}, {"name", last.client_name}}},
          {"restarts", last.restarts},
          {"state", name_of(stream.how)},
          {"text", text},
          {"reason", stream.reason},
          {"source_failed", std::ranges::any_of(last.nodes, &StreamNode::has_failed)},
          {"incomplete", stream.is_incomplete},
          {"joined", whole_ms(last.joined - snapshot.started)},
          {"at", whole_ms(stream.at - snapshot.started)},
          {"back", stream.back ? nlohmann::json(whole_ms(*stream.back - stream.at)) : nlohmann::json()},
          {"dismissed", stream.is_dismissed},
          {"needs_attention", stream.needs_attention(snapshot.at)},
          {"total_in", last.total_in},
          {"total_done", last.total_done},
          {"failed", last.failed}};
}

}  // namespace penstock::scheduler
