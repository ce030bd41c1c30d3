// Prepares a node's part of a snapshot for the store. It inserts the texts that have arrived late, sorts the rows, and
// adds the rows of a snapshot that was not committed.
#include "runtime/state/node_changes.hpp"

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>

#include "penstock/detail/codec/encoding.hpp"
#include "runtime/tables/huge_pages.hpp"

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

// Sorts the rows by key, and keeps the order of those with the same key. The keys are dense, so a radix sort needs only
// two or three passes, while comparisons would take longer than writing the rows.
void sort_by_key(std::vector<RowChange>& rows) {
  constexpr unsigned kDigitBits = 11;
  constexpr std::size_t kDigits = std::size_t{1} << kDigitBits;
  if (rows.size() < kDigits) return static_cast<void>(std::ranges::stable_sort(rows, {}, &RowChange::key));
  std::uint64_t differences = 0;
  for (const RowChange& row : rows) differences |= row.key ^ rows.front().key;
  std::vector<RowChange> sorted;
  reserve_huge(sorted, rows.size());
  sorted.resize(rows.size());
  for (unsigned shift = 0; shift < 64; shift += kDigitBits) {
    if ((differences >> shift) % kDigits == 0) continue;
    std::vector<std::size_t> next(kDigits);
    for (const RowChange& row : rows) ++next[(row.key >> shift) % kDigits];
    std::exclusive_scan(next.begin(), next.end(), next.begin(), std::size_t{0});
    for (const RowChange& row : rows) sorted[next[(row.key >> shift) % kDigits]++] = row;
    rows.swap(sorted);
  }
}

// Sorts only the range of rows that are out of place. It is short if a large table has used a few ids again.
void sort_misplaced(std::vector<RowChange>& rows) {
  auto first = std::ranges::is_sorted_until(rows, {}, &RowChange::key);
  if (first == rows.end()) return;
  auto last = std::ranges::is_sorted_until(rows.rbegin(), rows.rend(), std::greater(), &RowChange::key).base();
  const auto [least, most] = std::ranges::minmax_element(first - 1, last + 1, {}, &RowChange::key);
  first = std::ranges::upper_bound(rows.begin(), first, least->key, {}, &RowChange::key);
  last = std::ranges::lower_bound(last, rows.end(), most->key, {}, &RowChange::key);
  if (last - first > std::ssize(rows) / 2) return sort_by_key(rows);
  std::vector<RowChange> misplaced(first, last);
  sort_by_key(misplaced);
  std::ranges::copy(misplaced, first);
}

// Keeps the last of the rows with the same key. They must be sorted.
void keep_last_of_each(std::vector<RowChange>& rows) {
  const auto same_key = [](const RowChange& a, const RowChange& b) { return a.key == b.key; };
  rows.erase(rows.begin(), std::unique(rows.rbegin(), rows.rend(), same_key).base());
}

}  // namespace

// An id that was erased and used again has two rows. The new row comes after the erasure, and is the one that stays.
void NodeChanges::finish() {
  std::vector<RowChange> none;
  fill_gaps(state, none);
  fill_gaps(recorded, none);
  fill_gaps(values, rows);
  if (std::ranges::adjacent_find(rows, std::greater_equal(), &RowChange::key) == rows.end()) return;
  sort_misplaced(rows);
  keep_last_of_each(rows);
}

void NodeChanges::add_row(const LoadedRow& row) {
  rows.push_back({row.key, row.turn, values.bytes.size(), row.value.size()});
  values.bytes += row.value;
}

void NodeChanges::add_earlier(const NodeChanges& earlier) {
  // This snapshot is newer, so an earlier row is taken only if none of the first `own` rows has its key.
  const auto own = static_cast<std::ptrdiff_t>(rows.size());
  for (const RowChange& row : earlier.rows) {
    if (std::ranges::binary_search(rows.begin(), rows.begin() + own, row.key, {}, &RowChange::key)) continue;
    add_row({row.key, row.turn, earlier.value_of(row)});
  }
  std::ranges::inplace_merge(rows, rows.begin() + own, {}, &RowChange::key);
}

}  // namespace penstock::detail
