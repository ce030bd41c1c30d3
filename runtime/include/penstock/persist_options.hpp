// The options of persist(). Pass them in braces: orders.persist("state.db", {.every = 1s}). See persist.hpp.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "penstock/interval.hpp"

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
  // The time between the starts of two snapshots. Default: 10 s.
  Interval every = std::chrono::seconds{10};
  // The conversions for states that an earlier version of the program has saved.
  std::vector<Upgrade> upgrades = {};
  // The names of nodes whose saved state is dropped.
  std::vector<std::string> forget = {};
};

}  // namespace penstock
