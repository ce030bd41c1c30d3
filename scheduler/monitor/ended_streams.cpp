// Keeps the streams that have ended for the dashboard, and recognises a new stream as the restart or the reconnection
// of one of them. The new stream then continues the same row and chart.
#include "scheduler/monitor/ended_streams.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

namespace penstock::scheduler {
namespace {

using How = EndedStream::How;

// The chart of a restarted stream keeps this much of the time before the restart.
constexpr std::chrono::minutes kContinuedHistory{5};
// A stream that has ended within this time is preferred as the predecessor of a new one.
constexpr std::chrono::minutes kLongestRestart{5};
// A lost program that has not reconnected within this time counts as dead.
constexpr std::chrono::minutes kLongestReconnect{1};

// Returns whether both are one stream of one process. `program` is an id that a client keeps on all its connections.
bool is_same_run(const StreamSnapshot& one, const StreamSnapshot& other) {
  return one.program == other.program && one.id == other.id;
}

// Removes the process id and the random letters from a default name, such as "shop-4711-k3x9q2".
std::string_view program_in(std::string_view client_name) {
  constexpr std::size_t kLetters = 6;
  const std::size_t dash = client_name.rfind('-');
  if (dash == std::string_view::npos || client_name.size() - dash != kLetters + 1) return client_name;
  const std::string_view rest = client_name.substr(0, dash);
  const std::size_t end = rest.find_last_not_of("0123456789");
  return end != std::string_view::npos && end + 1 < rest.size() && rest[end] == '-' ? rest.substr(0, end) : client_name;
}

// A stream without its own name is named after the kind of its source or after a function, which many programs share.
bool has_own_name(const StreamSnapshot& stream) {
  return std::ranges::none_of(stream.nodes, [&](const StreamNode& node) {
    return node.name == stream.name && (node.name == node.kind || node.on_workers);
  });
}

// Returns how well the stream fits as the next run of an ended one. A higher number is better, and 0 means that it does
// not fit. The same run and the same shard (14 to 16) beat any match by name (1 to 12). `ended.back` is set if another
// stream has continued the ended one already.
int fit_as_next_run(const StreamSnapshot& stream, const EndedStream& ended, TimePoint now) {
  const StreamSnapshot& last = *ended.last;
  // `copies` is set while a stream runs a shard, and `saving` if it has persist(). A stream that has just taken a shard
  // over prefers that shard's last run (15) to its own time without a shard (14).
  if (is_same_run(stream, last)) return stream.copies && !last.copies ? 14 : 16;
  // Only the same shard continues a shard. A stream without a state may be about to become a standby.
  if (last.copies && (stream.copies || !stream.saving)) return !ended.back && stream.has_shard_of(last) ? 15 : 0;
  // A program that makes one short stream after the other has not restarted.
  if (ended.back || last.name != stream.name || (last.program == stream.program && !ended.has_gone_wrong())) return 0;
  const bool is_same_program = program_in(last.client_name) == program_in(stream.client_name);
  if (!is_same_program && !has_own_name(stream)) return 0;
  // Among matches by name, a recent or unresolved end weighs most, then the same program, then the same client name.
  const bool is_awaited = ended.needs_attention(now) || now - ended.at < kLongestRestart;
  return 1 + (is_awaited ? 8 : 0) + (is_same_program ? 2 : 0) + (last.client_name == stream.client_name ? 1 : 0);
}

// A loss is certain when another stream has taken over, or after kLongestReconnect. Until then, the program may only
// have lost its connection.
bool is_certain_loss(const EndedStream& ended, TimePoint now) {
  return ended.how == How::kLost && (ended.back || now - ended.at >= kLongestReconnect);
}

// Puts the history of the last run before that of the stream. The rates are 0 between the runs.
void continue_history(StreamSnapshot& stream, const StreamSnapshot& last) {
  // Entries from before the stream has joined belong to another row.
  std::erase_if(stream.history, [&](const auto& second) { return second.at <= stream.joined; });
  std::vector<StreamSnapshot::Second> all;
  for (const StreamSnapshot::Second& second : last.history) {
    if (second.at < stream.joined && stream.joined - second.at < kContinuedHistory) all.push_back(second);
  }
  if (all.empty()) return;
  all.push_back({std::min(all.back().at + std::chrono::seconds(1), stream.joined)});
  all.push_back({stream.joined});
  stream.history.insert(stream.history.begin(), all.begin(), all.end());
}

}  // namespace

void EndedStreams::add(EndedStream stream) {
  // A loss counts later, when it is certain or its entry is evicted.
  if (stream.how != How::kLost) count(stream.how);
  const TimePoint now = stream.at;
  entries_.push_front(std::move(stream));
  // The newest entries come first, so each of the three kinds loses its oldest ones beyond its limit.
  std::size_t lost = 0, died = 0, others = 0;
  std::erase_if(entries_, [&](const EndedStream& each) {
    const bool is_evicted = each.how == How::kLost && each.needs_attention(now) ? ++lost > kMostLost
                            : each.has_gone_wrong()                             ? ++died > kMostDied
                                                                                : ++others > kMostOthers;
    if (is_evicted && each.how == How::kLost) count(How::kLost);
    return is_evicted;
  });
}

std::optional<TimePoint> EndedStreams::continue_row(StreamSnapshot& stream, TimePoint now, TimePoint ended_since) {
  const auto fit = [&](const EndedStream& ended) {
    return ended.at < ended_since ? 0 : fit_as_next_run(stream, ended, now);
  };
  // If several entries fit equally well, this finds the newest one.
  const auto best = std::ranges::max_element(entries_, {}, fit);
  if (best == entries_.end() || fit(*best) == 0) return std::nullopt;
  const StreamSnapshot& last = *best->last;
  const bool has_reconnected = is_same_run(stream, last);
  const TimePoint ended = has_reconnected || best->needs_attention(now) ? TimePoint::max() : best->at;
  // Another program may have taken the row meanwhile.
  stream.first_run = best->back ? stream.key() : last.row();
  // After a normal end, the stream is a new run in the same row, and no restart.
  const bool is_new_run = best->how == How::kFinished && !best->is_incomplete;
  stream.restarts = has_reconnected ? last.restarts : is_new_run ? 0 : last.restarts + 1;
  continue_history(stream, last);
  if (has_reconnected) {
    // fill() may have shown this loss in the totals already, and a total must not fall.
    if (is_certain_loss(*best, now)) count(How::kLost);
    entries_.erase(best);
  } else {
    best->back = now;
  }
  return ended;
}

void EndedStreams::program_is_back(const std::string& program, TimePoint now) {
  for (EndedStream& each : entries_) {
    if (each.how != How::kLost || each.last->program != program) continue;
    count(is_certain_loss(each, now) ? How::kLost : How::kUnknown);
    each.how = How::kUnknown;
    each.reason.clear();
  }
}

std::vector<std::string> EndedStreams::dismiss(const std::optional<StreamKey>& stream, TimePoint now) {
  std::vector<std::string> names;
  for (EndedStream& each : entries_) {
    if (!each.needs_attention(now) || (stream && each.last->key() != *stream)) continue;
    each.is_dismissed = true;
    names.push_back(each.last->name);
  }
  return names;
}

void EndedStreams::fill(Snapshot& snapshot) const {
  snapshot.ended.assign(entries_.begin(), entries_.end());
  snapshot.ended_total = total_;
  for (const EndedStream& each : entries_) {
    if (is_certain_loss(each, snapshot.at)) ++snapshot.ended_total[static_cast<std::size_t>(How::kLost)];
  }
}

}  // namespace penstock::scheduler
