// Prepares a node's part of a snapshot for the store. It inserts the texts that have arrived late, sorts the rows, and
// adds the rows of a snapshot that was not committed.
#include "runtime/state/node_changes.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "penstock/detail/codec/encoding.hpp"

namespace penstock::detail {
namespace {

// Inserts the deferred texts into the bytes, and corrects the offsets and sizes of the rows. A gap belongs to the row
// of the byte before it. The rows must be in the order of their offsets.
void fill_gaps(StateBytes& all, std::vector<RowChange>& rows) {
  if (all.gaps.empty()) return;
  std::string filled;
  std::size_t copied = 0;
  auto gap = all.gaps.begin();
  // Copies the old bytes up to the offset `end` into `filled`, with the texts of the gaps among them.
  const auto copy_until = [&](std::size_t end) {
    for (; gap != all.gaps.end() && gap->at <= end; ++gap) {
      filled.append(all.bytes, copied, gap->at - copied);
      encode(*gap->text, filled);
      copied = gap->at;
    }
    filled.append(all.bytes, copied, end - copied);
    copied = end;
  };
  for (RowChange& row : rows) {
    // An erased row has no bytes.
    if (row.turn == 0) continue;
    copy_until(row.offset);
    const std::size_t end = row.offset + row.size;
    row.offset = filled.size();
    copy_until(end);
    row.size = filled.size() - row.offset;
  }
  copy_until(all.bytes.size());
  all = {std::move(filled), {}};
}

// Keeps the first of the rows with the same key.
void keep_first_of_each(std::vector<RowChange>& rows) {
  const auto same_key = [](const RowChange& a, const RowChange& b) { return a.key == b.key; };
  rows.erase(std::unique(rows.begin(), rows.end(), same_key), rows.end());
}

}  // namespace

// An id that was erased and used again has two rows. The sort puts the higher turn first, so the new row stays, and the
// erasure with its turn 0 is dropped.
void NodeChanges::finish() {
  std::vector<RowChange> none;
  fill_gaps(state, none);
  fill_gaps(recorded, none);
  fill_gaps(values, rows);
  std::ranges::sort(
      rows, [](const RowChange& a, const RowChange& b) { return std::tie(a.key, b.turn) < std::tie(b.key, a.turn); });
  keep_first_of_each(rows);
}

void NodeChanges::add_earlier(const NodeChanges& earlier) {
  // This snapshot is newer, so an earlier row is taken only if none of the first `own` rows has its key.
  const auto own = static_cast<std::ptrdiff_t>(rows.size());
  for (const RowChange& row : earlier.rows) {
    if (std::ranges::binary_search(rows.begin(), rows.begin() + own, row.key, {}, &RowChange::key)) continue;
    rows.push_back({row.key, row.turn, values.bytes.size(), row.size});
    values.bytes += earlier.value_of(row);
  }
  std::ranges::inplace_merge(rows, rows.begin() + own, {}, &RowChange::key);
}

}  // namespace penstock::detail
