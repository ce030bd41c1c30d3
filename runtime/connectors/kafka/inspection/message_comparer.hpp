// Finds out whether a topic was deleted and created again. It fetches single messages that a from_kafka() source has
// read before, and compares them with the offsets and checksums that the source remembers (fingerprints.hpp). A
// different message at the same offset shows that the topic is a new one.
#pragma once

#include <librdkafka/rdkafka.h>

#include <map>
#include <optional>

#include "penstock/loop.hpp"
#include "runtime/connectors/kafka/inspection/fingerprints.hpp"

namespace penstock::kafka {

// Carries out the comparisons of an Inspector, at most one for each partition at a time. A comparison stays open while
// the leader of its partition does not answer. Use it on one thread, which it may block.
class MessageComparer {
 public:
  // `client` comes from make_lookup_client(). Nothing else may read its messages.
  explicit MessageComparer(rd_kafka_t* client) : client_(client) {}

  // Starts a comparison. Its partition must have no other open one.
  void begin(Comparison comparison);
  bool is_busy() const { return !open_.empty(); }
  // Waits for one answer, and returns the comparison that it completes. It also discards the events of the client.
  std::optional<Comparison> poll(Duration patience);

 private:
  // A comparison that has no result yet.
  struct Open {
    Comparison comparison;
    std::size_t next = 0;  // the index of the message that is being fetched
  };

  void fetch(const Open& open);
  void stop_fetching(const PartitionKey& partition);
  // Compares the broker's answer with the wanted message. Returns nothing if the message must be fetched again.
  std::optional<Comparison::Result> judge(Open& open, const rd_kafka_message_t& answer);
  // Asks for the first offset or the end of a partition, as ask_for_bounds() does. Returns nothing without an answer.
  std::optional<std::int64_t> bound_of(const PartitionKey& partition, std::int64_t which);

  rd_kafka_t* const client_;
  std::map<PartitionKey, Open> open_;
};

}  // namespace penstock::kafka
