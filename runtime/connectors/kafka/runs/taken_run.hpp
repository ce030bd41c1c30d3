// A run of messages between its Consumer and the stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/connectors/kafka/offsets/positions.hpp"
#include "runtime/connectors/kafka/offsets/tracked_run.hpp"
#include "runtime/connectors/kafka/runs/message_run.hpp"
#include "runtime/sources/runs/run_source.hpp"

namespace penstock::kafka {

class Consumer;

// Keeps the results of all look-ups for the partition, so that a message only needs to be counted when it is emitted. It
// must not outlive its consumer. Use it on the loop's thread.
class TakenRun final : public detail::SourceRun {
 public:
  struct Lookups {
    std::shared_ptr<TrackedRun> tracked = nullptr;  // It is set if the group keeps the offsets.
    PartitionPosition* saved = nullptr;             // Otherwise this is set.
    std::uint64_t partition = 0;                    // This is its id for event_time().
    detail::OriginId origin = 0;                    // This is the origin of the first message.
    Duration lead{};                                // as in AssignedPartitions::hold_run()
  };

  TakenRun(Consumer& consumer, MessageRun messages, Lookups lookups);
  ~TakenRun() override;
  TakenRun(const TakenRun&) = delete;
  TakenRun& operator=(const TakenRun&) = delete;

  std::size_t size() const override { return messages_.size(); }
  std::string notes() const override;
  std::string_view bytes() const override { return messages_.bytes(); }
  bool is_revoked() const override;
  detail::Stamp take(void* record) override;
  detail::Stamp pass_over(std::size_t records) override;

  std::uint64_t partition() const { return lookups_.partition; }
  // Appends all messages to the batch, and returns a token that stands for them.
  Token take_all(std::vector<KafkaMessage>& batch);

 private:
  detail::Stamp count_as_emitted(std::size_t messages, std::int64_t first, std::int64_t last);

  Consumer& consumer_;
  MessageRun messages_;
  const Lookups lookups_;
  const std::int64_t first_offset_;
};

}  // namespace penstock::kafka
