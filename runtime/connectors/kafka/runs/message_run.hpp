// A from_kafka() source handles its messages in *runs*: consecutive messages of one partition that librdkafka has fetched
// already. A run is a compact copy, because each message of librdkafka would keep the whole answer of its broker in memory.
// The same bytes travel to workers.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "penstock/connectors/kafka_message.hpp"
#include "runtime/connectors/kafka/partitions/partition_key.hpp"

namespace penstock::kafka {

// Points to the parts of a message.
struct MessageView {
  std::int64_t offset = 0;
  std::chrono::system_clock::time_point timestamp = {};
  std::optional<std::string_view> key = {};
  std::optional<std::string_view> value = {};  // A tombstone has none.
  std::string_view headers = {};               // These are the bytes of append_header().
};

void append_header(std::string_view name, std::optional<std::string_view> value, std::string& headers);
// Removes the first message from the bytes of a run. Throws Error if they end too early.
MessageView read_message(std::string_view& bytes);
// Overwrites all members of `to`.
void copy_message(const PartitionKey& partition, const MessageView& from, KafkaMessage& to);

// Stores messages of one partition, whose offsets ascend with small gaps at most.
class MessageRun {
 public:
  // The offsets of a run lie within a range of this length.
  static constexpr std::int64_t kLongest = 8192;

  explicit MessageRun(PartitionKey partition) : partition_(std::move(partition)) {}

  // Returns whether a message with this offset may follow.
  bool can_take(std::int64_t offset) const;
  void reserve(std::size_t bytes) { bytes_.reserve(bytes); }
  void append(const MessageView& message);

  const PartitionKey& partition() const { return partition_; }
  std::size_t size() const { return size_; }
  std::string_view bytes() const { return std::string_view(bytes_).substr(begin_); }
  std::size_t memory() const { return sizeof(MessageRun) + bytes_.capacity(); }

  // The following functions require enough messages.
  MessageView front() const;
  MessageView back() const;
  MessageView pop();
  // Removes the first messages, and returns the offset of the last of them.
  std::int64_t skip(std::size_t messages);
  // Moves the first messages into a run of their own.
  MessageRun split(std::size_t messages);

 private:
  PartitionKey partition_;
  std::string bytes_;
  std::size_t begin_ = 0;  // The first message begins at this byte.
  std::size_t last_ = 0;   // The last one begins here.
  std::size_t size_ = 0;
  std::int64_t first_offset_ = 0;  // This stays when messages are removed.
  std::int64_t last_offset_ = 0;
};

}  // namespace penstock::kafka
