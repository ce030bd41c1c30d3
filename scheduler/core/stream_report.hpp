// The report of a client about one of its streams.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scheduler/core/run_time_estimate.hpp"
#include "scheduler/core/snapshot.hpp"
#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// As a client reports it: all counts and times are totals.
struct StreamReport {
  struct Node {
    StreamNode shown;  // the fields that need no calculation
    std::uint64_t taken = 0;
    std::uint64_t emitted = 0;
    Duration busy{};
    Duration running{};  // for the present element; not yet part of `busy`
    // Of a scatter():
    std::uint64_t finished = 0;
    Duration blocked{};
    Duration oldest{};

    RunRange range = {};
    std::optional<SourceLag> lag = {};  // its amount and unit
    std::uint64_t in_blocks = 0;        // elements for which a worker has done its work
  };
  std::uint64_t id = 0;
  std::string name;
  std::vector<Node> nodes;
  std::vector<StreamEdge> edges;
  std::uint64_t left_out = 0;
  std::string reporter = {};  // the same on all connections of a client; empty: unknown
  bool has_ended = false;     // this is its last report
  std::optional<StreamSaving> saving = {};
  std::string failure = {};  // with `has_ended`; empty: it has finished
  std::optional<StreamCopies> copies = {};
  std::optional<StreamRows> rows = {};
};

}  // namespace penstock::scheduler
