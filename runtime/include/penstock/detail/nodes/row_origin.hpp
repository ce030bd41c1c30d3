// Lets look_up() delete a row when its source no longer has it. A *refreshing* source, such as from_postgres() with the
// option `refresh`, reads its whole table again and again. It gives each distinct row a number, its *origin*, and
// publishes after each reading which origins are left. look_up() stores the origin with each row, and compares. A
// RowOrigin is not the origin that errors show (origin.hpp), although both travel in the partition of a stamp.
#pragma once

#include <cstdint>

namespace penstock::detail {

using RowOrigin = std::uint64_t;

inline constexpr RowOrigin kPlainRow = 0;  // Its source does not refresh it.
// The numbers are valid only within one run of the program. So a row from a snapshot gets one of these three origins,
// which say whether it was plain, was refreshed, or whether the snapshot does not tell.
inline constexpr RowOrigin kEarlierPlainRow = 1;
inline constexpr RowOrigin kEarlierRefreshedRow = 2;
inline constexpr RowOrigin kEarlierUnknownRow = 3;
// All other origins consist of this bit, the number of a source and that of its row: see
// runtime/sources/table_refresh.hpp.
inline constexpr RowOrigin kFirstRefreshedRow = RowOrigin{1} << 63U;
inline constexpr unsigned kRowNumberBits = 44;
// A row that was in flight at the last snapshot has this value in its stamp, because that snapshot has not saved its
// origin. No other row has it, because sources count their rows from 1.
inline constexpr RowOrigin kRestoredRow = kFirstRefreshedRow;

inline bool is_plain_row(RowOrigin origin) { return origin <= kEarlierPlainRow; }
inline bool is_refreshed_row(RowOrigin origin) { return origin >= kFirstRefreshedRow; }
inline bool have_one_source(RowOrigin a, RowOrigin b) { return a >> kRowNumberBits == b >> kRowNumberBits; }

}  // namespace penstock::detail
