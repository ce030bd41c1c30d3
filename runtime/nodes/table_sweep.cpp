#include "runtime/nodes/table_sweep.hpp"

#include <utility>

namespace penstock::detail {

TableSweep::TableSweep(const std::vector<TableSource>& sources) : has_caught_up_(true), has_all_refreshes_(true) {
  for (const TableSource& source : sources) {
    if (source.throttle && !source.throttle->has_caught_up()) has_caught_up_ = false;
    auto version = source.throttle && source.obstacle.empty() ? source.throttle->table() : nullptr;
    if (!version) {
      has_plain_source_ = true;
    } else if (version->is_complete) {
      versions_.push_back(std::move(version));
    } else {
      has_all_refreshes_ = false;
    }
  }
}

std::optional<std::size_t> TableSweep::position_of(RowOrigin origin) const {
  if (is_refreshed_row(origin)) {
    for (const auto& version : versions_) {
      if (have_one_source(version->last, origin)) return version->position_of(origin);
    }
    return 0;
  }
  // A row from a snapshot is gone if its source would have sent it again by now, which would have changed its origin.
  // That holds for a refreshed row, and for any row from a snapshot if all sources refresh.
  const bool would_come_again = origin == kEarlierRefreshedRow || (origin != kPlainRow && !has_plain_source_);
  if (would_come_again && has_caught_up_ && has_all_refreshes_) return std::nullopt;
  return 0;
}

}  // namespace penstock::detail
