// Remembers the offsets and checksums of a few messages that from_kafka() has read, and chooses which of them to fetch
// again. A different message at the same offset shows that the topic was deleted and created again.
#include "runtime/connectors/kafka/inspection/fingerprints.hpp"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <string_view>
#include <utility>

#include "runtime/connectors/kafka/shards/share.hpp"
#include "runtime/state/restore_access.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::kafka {
namespace {

void mix_number(std::uint64_t& sum, std::uint64_t number) {
  sum = (sum ^ number) * 0x9E3779B97F4A7C15;
  sum ^= sum >> 32;
}

void mix_text(std::uint64_t& sum, std::string_view text) {
  constexpr std::size_t kMostBytes = 256;
  mix_number(sum, text.size());
  text = text.substr(0, kMostBytes);
  for (std::size_t at = 0; at < text.size(); at += 8) {
    std::uint64_t word = 0;
    std::memcpy(&word, text.data() + at, std::min(sizeof word, text.size() - at));
    mix_number(sum, word);
  }
}

}  // namespace

std::uint64_t checksum_of(const MessageView& message) {
  std::uint64_t sum = 1;
  mix_number(sum, static_cast<std::uint64_t>(message.timestamp.time_since_epoch() / std::chrono::milliseconds{1}));
  mix_text(sum, message.key.value_or(""));
  mix_text(sum, message.value.value_or(""));
  return sum;
}

void Fingerprints::note(const PartitionKey& partition, Fingerprint message) {
  Known& known = all_.try_emplace(partition, Known{message, message}).first->second;
  const bool has_jumped = std::exchange(known.may_jump, false) && message.offset > known.last.offset + 1;
  // If the consumer goes back, it reads the partition as it is now, and skips nothing.
  if (has_jumped || message.offset <= known.last.offset) known = {message, message};
  known.last = message;
  known.has_moved = true;
}

void Fingerprints::may_jump(const PartitionKey& partition) {
  if (const auto found = all_.find(partition); found != all_.end()) {
    found->second.may_jump = true;
    found->second.has_moved = false;
  }
}

void Fingerprints::keep_only(const std::set<PartitionKey>& partitions) {
  std::erase_if(all_, [&](const auto& entry) { return !partitions.contains(entry.first); });
}

Comparison Fingerprints::before_start(const PartitionKey& partition) const {
  const Known& known = all_.at(partition);
  Comparison comparison{partition, {known.last}, known.last, true};
  if (known.reference != known.last) comparison.messages.push_back(known.reference);
  return comparison;
}

std::vector<Comparison> Fingerprints::next_comparisons(const std::set<PartitionKey>& partitions, std::size_t most) {
  std::vector<Comparison> comparisons;
  auto next = all_.upper_bound(last_compared_);
  for (std::size_t left = all_.size(); left > 0 && comparisons.size() < most; --left, ++next) {
    if (next == all_.end()) next = all_.begin();
    auto& [partition, known] = *next;
    if (!partitions.contains(partition) || !std::exchange(known.has_moved, false)) continue;
    comparisons.push_back({partition, {known.reference}, known.last});
    last_compared_ = partition;
  }
  return comparisons;
}

// If the partition has become shorter, librdkafka resets the consumer's offset by itself, so kShorter needs no action
// here. If the new partition grows past that offset before the reset, the next comparison sees a difference. A
// difference counts only the second time, because such a reset may be under way.
bool Fingerprints::is_replaced(const Comparison& done) {
  const auto found = all_.find(done.partition);
  // The result is outdated if the partition was forgotten, or has got another reference, since the request.
  if (found == all_.end() || found->second.reference != done.messages.front()) return false;
  Known& known = found->second;
  const bool differs = done.result == Comparison::Result::kDifferent;
  if (done.result == Comparison::Result::kNoDifference) known.reference = done.newest;
  if (differs || done.result == Comparison::Result::kFailed) known.has_moved = true;
  return differs && std::exchange(known.has_differed, true);
}

void Fingerprints::saves(SavedState& saved) {
  // There is nothing to do if persist() only asks what the node saves, or loads an older state without fingerprints.
  if (detail::is_describing(saved) || !saved.has_more()) return;
  const auto transfer_one = [&saved](PartitionKey partition, Known& known) {
    saved.text(partition.first);
    saved.numbers(partition.second, known.reference.offset, known.reference.checksum, known.last.offset,
                  known.last.checksum);
    return partition;
  };
  std::size_t left = saved.count(all_.size());
  if (!saved.is_loading()) {
    for (auto& [partition, known] : all_) transfer_one(partition, known);
    return;
  }
  for (; left > 0; --left) {
    Known known;
    const PartitionKey partition = transfer_one({}, known);
    if (partition.second < 0 || known.reference.offset < 0 || known.last.offset < 0) detail::restore_of(saved).reject();
    // After the number of shards has changed, the partition may belong to another shard.
    if (!has_moved_away(saved, partition.second)) all_[partition] = known;
  }
}

}  // namespace penstock::kafka
