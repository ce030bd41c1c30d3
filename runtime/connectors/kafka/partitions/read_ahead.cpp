// Holds back the messages of Kafka partitions that are ahead of the others in event time, so that windows and joins
// need not store them. Each partition has a queue, its *lane*. Its *turn* is the number of messages that it may emit
// now.
#include "runtime/connectors/kafka/partitions/read_ahead.hpp"

#include <algorithm>
#include <utility>

#include "penstock/detail/time/nanos.hpp"

namespace penstock::kafka {
namespace {

// Even if there are few partitions, each gets at most this fraction of the memory. All together may use as much for longer runs.
constexpr std::size_t kFewestShares = 16;
// A run reserves this fraction more than the last one took, so that it rarely has to be copied.
constexpr std::size_t kSpareFraction = 16;

}  // namespace

ReadAhead::ReadAhead(std::vector<std::shared_ptr<detail::Partitions>> sources, std::size_t most_bytes, Loop& loop,
                     PauseFetching pause)
    : is_used_(!sources.empty()),
      alignment_(std::move(sources)),
      most_bytes_(most_bytes),
      loop_(loop),
      pause_(std::move(pause)) {}

void ReadAhead::assign(const PartitionKey& partition, std::shared_ptr<detail::PartitionPace> pace) {
  Lane& lane = lanes_.try_emplace(partition, Lane{partition}).first->second;
  if (is_used_) lane.pace = std::move(pace);
  share_bytes();
}

void ReadAhead::revoke(const PartitionKey& partition) {
  Lane* const lane = find(partition);
  if (lane == nullptr) return;
  if (lane->is_paused) pause_(partition, false);  // a pause of librdkafka would outlast the rebalance
  for (const Fetched& each : lane->held) size_ -= each.messages.size();
  std::erase(ready_, lane);
  last_found_ = nullptr;
  bytes_ -= lane->bytes;
  lanes_.erase(partition);
  share_bytes();
}

ReadAhead::Lane* ReadAhead::find(const PartitionKey& partition) {
  if (last_found_ != nullptr && last_found_->partition == partition) return last_found_;
  const auto found = lanes_.find(partition);
  return last_found_ = found != lanes_.end() ? &found->second : nullptr;
}

void ReadAhead::add(const PartitionKey& partition, const MessageView& message) {
  Lane* const lane = find(partition);
  if (lane == nullptr) return;
  MessageRun* const last = lane->held.empty() || lane->held.back().is_end() ? nullptr : &lane->held.back().messages;
  MessageRun& run = last != nullptr && last->can_take(message.offset) ? *last : begin_run(*lane);
  const std::size_t before = run.memory();
  if (run.size() == 0) run.reserve(lane->bytes_of_last_run + lane->bytes_of_last_run / kSpareFraction);
  run.append(message);
  lane->bytes_of_last_run = run.bytes().size();
  count_bytes(*lane, before, run.memory());
  ++size_;
  offer(*lane);
  // The partition is paused only at a message, and not at its end. librdkafka resumes after the last message that it
  // has returned, so it must have returned one. A lane without turns never waits for another one.
  if (lane->pace && lane->bytes > share_ && !std::exchange(lane->is_paused, true)) pause_(partition, true);
}

void ReadAhead::add_end(const PartitionKey& partition, std::int64_t offset) {
  Lane* const lane = find(partition);
  if (lane == nullptr) return;
  begin_run(*lane, offset);
  offer(*lane);
}

MessageRun& ReadAhead::begin_run(Lane& lane, std::int64_t end) {
  MessageRun& run = lane.held.emplace_back(Fetched{MessageRun(lane.partition), end}).messages;
  count_bytes(lane, 0, run.memory());
  return run;
}

void ReadAhead::count_bytes(Lane& lane, std::size_t before, std::size_t after) {
  lane.bytes += after - before;
  bytes_ += after - before;
  is_last_lane_filling_up_ = lane.pace && lane.bytes > share_ / 2;
}

void ReadAhead::offer(Lane& lane) {
  if (lane.is_ready || !lane.may_go()) return;
  lane.is_ready = true;
  ready_.push_back(&lane);
}

std::optional<Fetched> ReadAhead::release(Room room, bool may_exceed_turn) {
  // The partitions of other sources may be waiting for the progress that this source has made.
  if (std::exchange(has_emitted_, false)) alignment_.wake_sources();
  // No partition gets a second turn before the others have used theirs.
  std::size_t most = 0;
  const auto has_room = [&](const Lane* lane) { return (most = room(lane->partition)) > 0; };
  auto ready = std::ranges::find_if(ready_, has_room);
  if (ready == ready_.end() && size_ > 0) {
    give_turns();
    ready = std::ranges::find_if(ready_, has_room);
  }
  if (ready == ready_.end()) return std::nullopt;
  Lane& lane = **ready;
  if (lane.pace && !may_exceed_turn) most = std::min<std::uint64_t>(most, lane.turn);
  std::optional<Fetched> fetched;
  if (Fetched& first = lane.held.front(); first.messages.size() > most) {
    fetched = {first.messages.split(most)};
  } else {
    count_bytes(lane, first.messages.memory(), 0);
    fetched = std::move(first);
    lane.held.pop_front();
  }
  size_ -= fetched->messages.size();
  lane.turn -= std::min<std::uint64_t>(lane.turn, fetched->messages.size());
  has_emitted_ = true;
  // Fetching resumes only when half of the share is free, so that the partition is not paused again at once.
  if (lane.bytes <= share_ / 2 && std::exchange(lane.is_paused, false)) pause_(lane.partition, false);
  lane.is_ready = lane.may_go();
  if (!lane.is_ready) ready_.erase(ready);
  return fetched;
}

// More messages than fill one run would mostly wait for later blocks, and meanwhile leave the processor's cache.
bool ReadAhead::has_room() const {
  return std::cmp_less(size_, MessageRun::kLongest) && bytes_ < most_bytes_ / kFewestShares &&
         !is_last_lane_filling_up_;
}

bool ReadAhead::holds(const PartitionKey& partition) const {
  const auto found = lanes_.find(partition);
  return found != lanes_.end() && !found->second.held.empty();
}

// Only lanes with a pace can have messages that may not go.
void ReadAhead::give_turns() {
  alignment_.look(loop_.now(), detail::nanos_of(loop_.wall_time()));
  for (auto& [partition, lane] : lanes_) {
    if (lane.pace && lane.turn == 0) lane.turn = alignment_.turn_of(*lane.pace);
    offer(lane);
  }
}

void ReadAhead::share_bytes() { share_ = most_bytes_ / std::max(lanes_.size(), kFewestShares); }

}  // namespace penstock::kafka
