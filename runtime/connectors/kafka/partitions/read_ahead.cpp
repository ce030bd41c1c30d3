// Holds back the messages of Kafka partitions that are ahead of the others in event time, so that windows and joins
// need not store them. Each partition has a queue, its *lane*. Its *turn* is the number of messages that it may emit
// now.
#include "runtime/connectors/kafka/partitions/read_ahead.hpp"

#include <algorithm>
#include <utility>

#include "penstock/detail/time/nanos.hpp"

namespace penstock::kafka {
namespace {

std::size_t memory_of(const Fetched& fetched) {
  const KafkaMessage& message = fetched.message;
  std::size_t bytes =
      sizeof fetched + message.topic.size() + message.value.size() + (message.key ? message.key->size() : 0);
  for (const KafkaHeader& header : message.headers)
    bytes += sizeof header + header.name.size() + (header.value ? header.value->size() : 0);
  return bytes;
}

}  // namespace

ReadAhead::ReadAhead(std::vector<std::shared_ptr<detail::Partitions>> sources, std::size_t most_bytes, Loop& loop,
                     PauseFetching pause)
    : is_used_(!sources.empty()),
      alignment_(std::move(sources)),
      most_bytes_(most_bytes),
      loop_(loop),
      pause_(std::move(pause)) {}

void ReadAhead::assign(const PartitionKey& partition, std::shared_ptr<detail::PartitionPace> pace) {
  if (is_used_ && pace) lanes_[partition].pace = std::move(pace);
  until_look_ = 0;
}

void ReadAhead::revoke(const PartitionKey& partition) {
  const auto found = lanes_.find(partition);
  if (found == lanes_.end()) return;
  Lane& lane = found->second;
  if (lane.is_paused) pause_(partition, false);  // a pause of librdkafka would outlast the rebalance
  size_ -= lane.held.size();
  std::erase(ready_, &lane);
  lanes_.erase(found);
}

std::optional<Fetched> ReadAhead::pass(Fetched fetched) {
  const auto found = is_used_ ? lanes_.find(fetched.key()) : lanes_.end();
  if (found == lanes_.end()) return fetched;
  Lane& lane = found->second;
  // A message may pass only if it overtakes none. The end of a partition needs no turn.
  if (lane.held.empty() && (lane.turn > 0 || fetched.is_end)) {
    count_emitted(lane, fetched);
    return fetched;
  }
  lane.bytes += memory_of(fetched);
  // The partition is paused only at a message, and not at its end. librdkafka resumes after the last message that it
  // has returned, so it must have returned one.
  if (lane.bytes > share_of_bytes() && !fetched.is_end && !std::exchange(lane.is_paused, true))
    pause_(found->first, true);
  lane.held.push_back(std::move(fetched));
  ++size_;
  return std::nullopt;
}

std::optional<Fetched> ReadAhead::release(bool looks_again) {
  if (!is_used_) return std::nullopt;
  if (looks_again || until_look_-- == 0) give_turns();
  if (ready_.empty()) return std::nullopt;
  Lane& lane = *ready_.back();
  Fetched fetched = std::move(lane.held.front());
  lane.held.pop_front();
  --size_;
  lane.bytes -= memory_of(fetched);
  // Fetching resumes only when half of the share is free, so that the partition is not paused again at once.
  if (lane.bytes <= share_of_bytes() / 2 && std::exchange(lane.is_paused, false)) pause_(fetched.key(), false);
  count_emitted(lane, fetched);
  if (lane.held.empty() || lane.turn == 0) ready_.pop_back();
  return fetched;
}

bool ReadAhead::holds(const PartitionKey& partition) const {
  const auto found = lanes_.find(partition);
  return found != lanes_.end() && !found->second.held.empty();
}

void ReadAhead::give_turns() {
  until_look_ = detail::Alignment::kTurn;
  // The partitions of other sources may be waiting for the progress that this source has made.
  if (std::exchange(has_emitted_, false)) alignment_.wake_sources();
  if (!ready_.empty()) return;  // no partition gets a second turn before the others have used theirs
  alignment_.look(loop_.now(), detail::nanos_of(loop_.wall_time()), size_ > 0);
  for (auto& [partition, lane] : lanes_) {
    if (lane.turn == 0) lane.turn = alignment_.turn_of(*lane.pace);
    if (lane.turn > 0 && !lane.held.empty()) ready_.push_back(&lane);
  }
}

// Counts a message against the lane's turn. After the end of a turn or of the partition, the next release() gives out
// turns again.
void ReadAhead::count_emitted(Lane& lane, const Fetched& fetched) {
  has_emitted_ = true;
  if (fetched.is_end || --lane.turn == 0) until_look_ = 0;
}

std::size_t ReadAhead::share_of_bytes() const {
  // Even if there are few partitions, each gets at most this fraction of the memory.
  constexpr std::size_t kFewestShares = 16;
  return most_bytes_ / std::max(lanes_.size(), kFewestShares);
}

}  // namespace penstock::kafka
