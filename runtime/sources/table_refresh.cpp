// Compares each reading of a table with the one before, to find the rows that are new and those that have vanished.
#include "runtime/sources/table_refresh.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/source_throttle.hpp"

#include <algorithm>
#include <atomic>

namespace penstock::detail {
namespace {

// Gives each source its own range of ids, because several sources may fill one table.
RowOrigin origin_of_new_source() {
  static std::atomic<std::uint64_t> sources{0};
  return kFirstRefreshedRow | (sources++ << kRowNumberBits);
}

}  // namespace

TableRefresh::TableRefresh() : last_(origin_of_new_source()) {}

std::shared_ptr<const TableVersion> TableRefresh::first_version() const {
  return std::make_shared<TableVersion>(TableVersion{.last = last_, .is_complete = false});
}

// Skips one result number, so that no known row seems to have been in the previous result.
void TableRefresh::restart() {
  ++result_;
  has_begun_ = false;
}

void TableRefresh::begin() {
  rows_ = 0;
  has_begun_ = true;
}

// A known row counts as new if the previous result lacked it, which happens if that result was not completed. Another
// row with the same key may have replaced it in the table since, so it must be emitted again.
TableRefresh::Noted TableRefresh::note(std::uint64_t digest) {
  if (rows_++ == 0) ++result_;
  // An unknown row gets the next id, and counts as new.
  const auto [entry, is_unknown] = by_digest_.try_emplace(digest, Known{{last_ + 1, true}, result_, rows_});
  Known& known = entry->second;
  if (is_unknown) ++last_;
  // A row that occurs twice in one result keeps its first answer.
  if (known.result != result_) known.noted.is_new = known.result + 1 != result_;
  has_changed_ = has_changed_ || known.noted.is_new || known.position != rows_;
  known.result = result_;
  known.position = rows_;
  return known.noted;
}

std::shared_ptr<const TableVersion> TableRefresh::end() {
  has_begun_ = false;
  const std::size_t before = std::exchange(rows_before_, rows_);
  if (!std::exchange(has_changed_, false) && rows_ == before) return nullptr;
  // List the rows of this result, and forget all others. An empty result has no number, so it keeps no row.
  TableVersion version{.last = last_};
  for (auto next = by_digest_.begin(); next != by_digest_.end();) {
    const auto entry = next++;
    if (rows_ > 0 && entry->second.result == result_) {
      version.positions.emplace_back(entry->second.noted.origin, entry->second.position);
    } else {
      by_digest_.erase(entry);
    }
  }
  std::ranges::sort(version.positions);
  return std::make_shared<TableVersion>(std::move(version));
}

void announce_whole_table(NodeBase& source) {
  source.as_source()->throttle()->set_table(std::make_shared<TableVersion>());
}

}  // namespace penstock::detail
