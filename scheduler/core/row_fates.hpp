// Where the rows of a node or a stream have gone.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace penstock::scheduler {

struct RowFates {
  static constexpr std::array kNames = {"read",       "filtered", "late",    "failed",
                                        "aggregated", "waiting",  "written", "set_aside"};
  static constexpr std::size_t kRead = 0;
  static constexpr std::size_t kFailed = 3;
  static constexpr std::size_t kAggregated = 4;
  static constexpr std::size_t kWaiting = 5;
  static constexpr std::size_t kWritten = 6;
  static constexpr std::size_t kSetAside = 7;

  RowFates() = default;
  // A client subtracts counters that it reads one after the other, so a count can be negative for a moment.
  explicit RowFates(const std::array<std::int64_t, kNames.size()>& reported) {
    std::ranges::transform(reported, counts.begin(), [](std::int64_t count) {
      return static_cast<std::uint64_t>(std::max<std::int64_t>(count, 0));
    });
  }

  RowFates& operator+=(const RowFates& more) {
    for (std::size_t i = 0; i < counts.size(); ++i) counts[i] += more.counts[i];
    return *this;
  }
  bool operator==(const RowFates&) const = default;

  std::array<std::uint64_t, kNames.size()> counts = {};
};

struct StreamRows {
  RowFates removed;         // of nodes that only earlier versions of the program had
  bool is_partial = false;  // some runs or nodes were not counted
  RowFates destroyed = {};  // of nodes that this run has destroyed, as of their last report
  RowFates all = {};        // in which a row that takes several branches counts once
};

}  // namespace penstock::scheduler
