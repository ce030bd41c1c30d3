// The part of a source that concerns the tables of look_up() after it.
#pragma once

#include <librdkafka/rdkafka.h>

#include <cstdint>
#include <string>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "runtime/connectors/kafka/consumer_setup.hpp"
#include "runtime/connectors/kafka/offset_tracker.hpp"

namespace penstock::kafka {

struct TableUse {
  std::string look_up;  // the name of one such node; empty if there is none
  // The source feeds nothing else, and has neither a pattern nor "latest". So it starts at the beginning of all partitions, whatever its group has read.
  bool reads_all = false;
  bool can_reload = false;  // each table depends only on the messages of this source, and on each of them alone

  bool exists() const { return !look_up.empty(); }
};
TableUse table_use_of(detail::NodeBase& source, const ConsumerSetup& setup);

// Stands for the time of a table that is being read again. A run that finds it in a snapshot begins that again.
inline constexpr detail::EventNanos kIsReloading = 1;

struct ExpiredTombstones {
  std::string topic;               // empty if none can have expired
  bool are_settings_known = true;  // of that topic
  bool topics_have_all_rows = true;
};
// For a table that was up to date at `time` with these offsets. It blocks.
ExpiredTombstones find_expired_tombstones(rd_kafka_t* client, const std::vector<Commit>& offsets,
                                          detail::EventNanos time);

}  // namespace penstock::kafka
