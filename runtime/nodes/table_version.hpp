// Tells look_up() which rows a source still has. A *refreshing* source, such as from_postgres() with the option
// `refresh`, reads its whole table again and again. One such reading is a *result*. The source emits only new rows, so
// look_up() cannot see a deletion in the stream. Instead, the source lists the *origins* of all rows of the result,
// which are numbers that identify them (row_origin.hpp).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "penstock/detail/nodes/row_origin.hpp"

namespace penstock::detail {

// The origins of the rows in one result of a source, with their positions. The source publishes it through its
// SourceThrottle, and does not change it afterwards. look_up() drops the rows that it lacks.
struct TableVersion {
  // Returns the position of a row in the result, or nothing if it is gone. The rows of later results come last.
  std::optional<std::size_t> position_of(RowOrigin origin) const;

  std::vector<std::pair<RowOrigin, std::size_t>> positions = {};  // They are sorted by origin.
  RowOrigin last = kPlainRow;  // This is the newest origin that the source has given out.
  bool is_complete = true;     // It is false before the end of the first result.
};

inline std::optional<std::size_t> TableVersion::position_of(RowOrigin origin) const {
  if (origin > last) return SIZE_MAX;
  const auto found = std::ranges::lower_bound(positions, std::pair(origin, std::size_t{0}));
  if (found == positions.end() || found->first != origin) return std::nullopt;
  return found->second;
}

}  // namespace penstock::detail
