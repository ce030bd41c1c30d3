// Supports a topic that fills the table of a look_up(). Such a source must read all rows instead of continuing at its
// group's commits, and a saved table may have missed deletions whose tombstones have expired.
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
  std::string look_up;  // the name of one look_up() that the source fills; empty if there is none
  // This is true if the source feeds only tables, and has neither a pattern nor "latest". It then starts at the
  // beginning of all partitions, whatever its group has read.
  bool reads_all = false;
  bool can_reload = false;  // each table depends only on the messages of this source, and on each of them alone

  bool exists() const { return !look_up.empty(); }
};
TableUse table_use_of(detail::NodeBase& source, const ConsumerSetup& setup);

// This value stands for the time of a table that is being read again. A run that finds it in a snapshot begins that
// reading again.
inline constexpr detail::EventNanos kIsReloading = 1;

// Says whether a topic may have dropped tombstones that a saved table has not seen.
struct ExpiredTombstones {
  std::string topic;                 // empty if none can have expired
  bool are_settings_known = true;    // of that topic
  bool topics_have_all_rows = true;  // all topics are only compacted, so reading them again is complete
};
// Checks a table that was up to date at `time` with these offsets. It asks the brokers, and blocks meanwhile.
ExpiredTombstones find_expired_tombstones(rd_kafka_t* client, const std::vector<Commit>& offsets,
                                          detail::EventNanos time);

}  // namespace penstock::kafka
