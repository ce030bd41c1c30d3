// The options of persist(). Pass them in braces: orders.persist("state.db", {.every = 1s}). See persist.hpp.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "penstock/interval.hpp"
#include "penstock/size.hpp"

namespace penstock {
namespace detail {
struct Conversion;
}

// Converts or renames a saved state. upgrade() and renamed() of persist.hpp return it.
struct Upgrade {
  // The name of the node in the file.
  std::string from;
  // Its name in the program.
  std::string to;
  // Null if only the name has changed.
  std::shared_ptr<const detail::Conversion> conversion;
};

// The options of persist().
struct PersistOptions {
  // The time between the starts of two snapshots. One begins earlier if very many keys have changed. Default: 10 s.
  Interval every = std::chrono::seconds{10};
  // The conversions for states that an earlier version of the program has saved.
  std::vector<Upgrade> upgrades = {};
  // The names of nodes whose saved state is dropped.
  std::vector<std::string> forget = {};
  // The name of the state in PostgreSQL, which needs one. All instances have the same name. A state file ignores it.
  std::string name = {};
  // Divides the input into this many shards (shard.hpp), and takes a free one. It needs PostgreSQL. Default: 1. At most 1,024.
  Size shards = 1;
  // A standby takes over when the active instance has been silent for this long. Default: 10 s. From 100 ms to 1 h.
  Interval takeover_after = std::chrono::seconds{10};
  // Says that all instances see the same input and output files under the same paths. Default: false.
  bool shared_files = false;
  // The names of sources that every shard reads whole. The tables of look_up() and as_of() need no entry.
  std::vector<std::string> undivided = {};
};

}  // namespace penstock
