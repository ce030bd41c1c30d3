// The dashboard must still show a stream after it has ended, above all if it has failed or was lost, which means that
// its client has vanished. The monitor (streams.hpp) keeps such streams here. When a program restarts, this file also
// finds the ended stream that the new one continues, so that both share one row and one chart in the dashboard.
//
// An ended stream needs attention if it has gone wrong, until it is continued, dismissed by a user, or a day old.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "scheduler/monitor/ids.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// The last figures of the streams that have ended. Lost streams, other streams that have gone wrong, and the rest each
// have their own limit, so that many short streams cannot evict one that has died. The oldest entry of a kind is
// evicted first. Each end counts once in the totals. A loss counts only when it is certain, because the program may
// reconnect.
class EndedStreams {
 public:
  static constexpr std::size_t kMostLost = 1000;  // This limit is for lost streams that need attention.
  // This limit is for the other streams that have failed, were lost or are incomplete.
  static constexpr std::size_t kMostDied = 100;
  static constexpr std::size_t kMostOthers = 100;

  void add(EndedStream stream);
  // Lets a new stream take over the row and the charts of the ended stream that fits best. Streams that have ended
  // before `ended_since` do not count. If both are the same stream on two connections, it has not ended, and leaves the
  // history.
  //
  // Returns nothing if no stream fits. Returns TimePoint::max() if the ended stream was the same one or needed
  // attention, and otherwise the time of its end.
  std::optional<TimePoint> continue_row(StreamSnapshot& stream, TimePoint now,
                                        TimePoint ended_since = TimePoint::min());
  // Call this when a program has reconnected and has reported all its streams. Its streams that are still lost must
  // have ended meanwhile.
  void program_is_back(const std::string& program, TimePoint now);
  // Marks a stream as seen, or all streams if there is no key. Returns the names of those that needed attention.
  std::vector<std::string> dismiss(const std::optional<StreamKey>& stream, TimePoint now);

  // Copies the ended streams and their totals into a snapshot for the dashboard.
  void fill(Snapshot& snapshot) const;

 private:
  void count(EndedStream::How how) { ++total_.at(static_cast<std::size_t>(how)); }

  std::deque<EndedStream> entries_;       // The newest entry comes first.
  std::array<std::uint64_t, 4> total_{};  // The totals do not include the lost streams in `entries_`.
};

}  // namespace penstock::scheduler
