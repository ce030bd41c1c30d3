// The history of streams that have ended, and which of them a new stream continues.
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

// Each kind has its own limit, so that many short streams cannot evict one that has died. The oldest entry goes first.
class EndedStreams {
 public:
  static constexpr std::size_t kMostLost = 1000;  // that need attention
  static constexpr std::size_t kMostDied = 100;   // other streams that have failed, were lost or are incomplete
  static constexpr std::size_t kMostOthers = 100;

  void add(EndedStream stream);
  // Lets a new stream take over the row and the charts of one stream of its name, if there is one. If that is the same
  // stream on an earlier connection, it has not ended, and leaves the history. Returns when the other run has
  // ended, or TimePoint::max() if it needed attention or is the same run.
  std::optional<TimePoint> continue_row(StreamSnapshot& stream, TimePoint now,
                                        TimePoint ended_since = TimePoint::min());
  // The program has reconnected and has reported all its streams. So those that are still lost have ended meanwhile.
  void program_is_back(const std::string& program, TimePoint now);
  // Returns the names of the streams that needed attention. No key means all streams.
  std::vector<std::string> dismiss(const std::optional<StreamKey>& stream, TimePoint now);

  void fill(Snapshot& snapshot) const;

 private:
  void count(EndedStream::How how) { ++total_.at(static_cast<std::size_t>(how)); }

  std::deque<EndedStream> entries_;       // newest first
  std::array<std::uint64_t, 4> total_{};  // without the lost streams in `entries_`
};

}  // namespace penstock::scheduler
