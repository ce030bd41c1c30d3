// Says where a row of look_up() has come from, so that it can leave with the row of its source.
#pragma once

#include <cstdint>

namespace penstock::detail {

using RowOrigin = std::uint64_t;

inline constexpr RowOrigin kPlainRow = 0;  // Its source does not refresh it.
// These three are the origins of rows from an earlier run.
inline constexpr RowOrigin kEarlierPlainRow = 1;
inline constexpr RowOrigin kEarlierRefreshedRow = 2;
inline constexpr RowOrigin kEarlierUnknownRow = 3;
// All other origins consist of this bit, the number of a source and that of its row: see
// runtime/sources/table_refresh.hpp.
inline constexpr RowOrigin kFirstRefreshedRow = RowOrigin{1} << 63U;
inline constexpr unsigned kRowNumberBits = 44;
// This is the partition of a row that was in flight at the last snapshot, which has not saved its origin. No other row
// has it, because sources count their rows from 1.
inline constexpr RowOrigin kRestoredRow = kFirstRefreshedRow;

inline bool is_plain_row(RowOrigin origin) { return origin <= kEarlierPlainRow; }
inline bool is_refreshed_row(RowOrigin origin) { return origin >= kFirstRefreshedRow; }
inline bool have_one_source(RowOrigin a, RowOrigin b) { return a >> kRowNumberBits == b >> kRowNumberBits; }

}  // namespace penstock::detail
