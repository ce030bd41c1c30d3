// A source such as from_postgres() can keep the table of a look_up() up to date by reading all rows again and again.
// One such reading is a *refresh*. The source calls begin_refresh(), then is_new_row() with a digest of each row, and
// then end_refresh(). It emits only the new rows, and look_up() drops the rows that have vanished.
//
// This file has these functions of CoroutineNode. table_refresh.hpp explains how the rows are compared.
#include <utility>

#include "penstock/detail/sources/coroutine_source.hpp"
#include "runtime/graph/topology/table_paths.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/sources/table_refresh.hpp"

namespace penstock::detail {

bool CoroutineNode::only_feeds_tables() { return detail::only_feeds_tables(*this); }

void CoroutineNode::begin_refresh() {
  if (partitions_) throw Error("'" + name() + "' has partitions, so it cannot use begin_refresh()");
  if (!refresh_) {
    refresh_.reset(new TableRefresh);
    // The throttle is the object that the source shares with the nodes after it. It also carries the table's version.
    throttle_->set_table(refresh_->first_version());
  }
  // The elements need the ids of their rows only if they reach the table of a look_up().
  stamps_rows_ = output_of(*this, kOnlyStreams).fills_table;
  refresh_->begin();
}

bool CoroutineNode::is_new_row(std::uint64_t digest) {
  if (!refresh_ || !refresh_->has_begun())
    throw Error("'" + name() + "' must call begin_refresh() before is_new_row()");
  const TableRefresh::Noted row = refresh_->note(digest);
  // The next element carries the id of its row in place of a partition, if a look_up() needs that id.
  partition_ = stamps_rows_ ? row.origin : 0;
  return row.is_new;
}

void CoroutineNode::end_refresh() {
  if (!refresh_ || !refresh_->has_begun())
    throw Error("'" + name() + "' must call begin_refresh() before end_refresh()");
  partition_ = 0;
  if (auto version = refresh_->end()) {
    // look_up() reads from the throttle of the source which rows still exist.
    throttle_->set_table(std::move(version));
    graph()->announce(Graph::Change::kSources);
  }
}

}  // namespace penstock::detail
