// Supports a from_kafka() source that fills the table of a look_up(). Such a source differs from others in two ways:
// - It must read all rows, instead of continuing at its group's commits. table_use_of() finds out whether that applies.
// - A message without a value, a *tombstone*, deletes a row, and Kafka drops tombstones after delete.retention.ms. So a
//   table from an older snapshot may keep rows that were deleted. find_expired_tombstones() detects that risk.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <string>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "runtime/connectors/kafka/consumer_setup.hpp"
#include "runtime/connectors/kafka/offset_tracker.hpp"

namespace penstock::kafka {

// Describes how the look_up() nodes after a source use its messages.
struct TableUse {
  std::string look_up;  // the name of one look_up() or table() that the source fills; empty if there is none
  // This is true if the source feeds only tables, no topic is a pattern, and auto_offset_reset is not "latest". The
  // source then starts at the beginning of all partitions, whatever its group has read.
  bool reads_all = false;
  // This is true if reading the topics again would rebuild the tables. That needs reads_all, and each row must depend
  // only on one message of this source.
  bool can_reload = false;
  // The messages reach a table() (table.hpp), whose results would be wrong without one of them. Such a source has reads_all
  // even if it also feeds other nodes.
  bool is_strict = false;

  bool exists() const { return !look_up.empty(); }
};
// Looks at the graph after the source.
TableUse table_use_of(detail::NodeBase& source, const ConsumerSetup& setup);

// A snapshot saves the time at which the table was last up to date. It has this value instead while the table is being
// read again. A run that loads this value starts that reading over.
inline constexpr detail::EventNanos kIsReloading = 1;

// Says whether a topic may have dropped tombstones that a saved table has not seen.
struct ExpiredTombstones {
  std::string topic;               // empty if none can have expired
  bool are_settings_known = true;  // false if the brokers did not tell that topic's settings, so defaults were assumed
  bool topics_have_all_rows = true;  // no topic deletes messages by age or size, so reading them again gives all rows
};
// Checks a table that was up to date at `time` with these offsets. It asks the brokers, and blocks meanwhile.
ExpiredTombstones find_expired_tombstones(rd_kafka_t* client, const std::vector<Commit>& offsets,
                                          detail::EventNanos time);

}  // namespace penstock::kafka
