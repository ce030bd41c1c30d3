// Decides which Kafka partitions a shard reads. It also warns if messages with the same key may reach different shards,
// because each of these would then compute only a part of that key's result.
#include "runtime/connectors/kafka/shards/share.hpp"

#include <chrono>
#include <functional>
#include <utility>

#include "runtime/connectors/kafka/partitions/partition_key.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"
#include "runtime/state/state_context.hpp"

namespace penstock::kafka {
namespace {

std::string place_of_message(const PartitionKey& partition, const MessageView& message) {
  return "the message at offset " + std::to_string(message.offset) + " of " + name_of(partition);
}

// Returns whether a key has the same shard in topics with these two numbers of partitions. Producers choose the
// partition hash % partitions. Its shard is hash % shards if the number of shards divides that of the partitions.
bool keeps_keys_in_shard(std::int32_t one, std::int32_t other, std::size_t shards) {
  return one == other || (static_cast<std::size_t>(one) % shards == 0 && static_cast<std::size_t>(other) % shards == 0);
}

}  // namespace

std::vector<std::int32_t> partitions_of(Shard shard, std::int32_t partitions) {
  std::vector<std::int32_t> numbers;
  for (std::int32_t number = 0; number < partitions; ++number) {
    if (shard.index == static_cast<std::size_t>(number) % shard.count) numbers.push_back(number);
  }
  return numbers;
}

bool has_moved_away(const SavedState& saved, std::int32_t partition) {
  return detail::is_merging(saved) && saved.shard().index != static_cast<std::size_t>(partition) % saved.shard().count;
}

void Share::learn(SavedState& saved) {
  // If the number of shards changes, the source loads the states of all former shards, and picks its own partitions.
  detail::offer_reshard_mode(saved, detail::ReshardMode::kMerged);
  shard_ = saved.shard(shard_);
  const detail::StateContext& context = detail::context_of(saved);
  is_exchanged_ = context.is_exchanged;
  has_other_shards_ = saved.shard().count > 1;
  if (const auto start = context.start_of_shards) start_ = start->time_since_epoch() / std::chrono::milliseconds{1};
  // All Kafka sources of the graph use the Sizes of the first one. The pointer is assigned only if it changes, which
  // happens during persist(). A later snapshot must not write it, because the consumer may be reading it.
  if (const auto first = detail::share_among_nodes(saved, "sizes of Kafka topics", sizes_); first != sizes_)
    sizes_ = std::static_pointer_cast<Sizes>(first);
}

void Share::saves(SavedState& saved) {
  std::vector<std::pair<std::string, std::int32_t>> sizes(last_sizes_.begin(), last_sizes_.end());
  sizes.resize(saved.count(sizes.size()));
  for (auto& [topic, partitions] : sizes) {
    saved.text(topic);
    saved.numbers(partitions);
  }
  if (saved.is_loading()) last_sizes_ = {sizes.begin(), sizes.end()};
  saved.numbers(start_);
}

std::string Share::check_key(const PartitionKey& partition, const MessageView& message) {
  // The partition of a key does not matter if this source reads all partitions, or if an exchange() sorts the keys.
  if (is_whole() || is_exchanged_ || has_seen_moved_key_) return "";
  if (!message.key) {
    if (std::exchange(has_seen_no_key_, true)) return "";
    return place_of_message(partition, message) +
           " has no key, so related messages may be in other shards. If the stream has a state for each key, let the "
           "producer set that key, or add exchange(key)";
  }
  const std::size_t hash = std::hash<std::string_view>()(*message.key) + 31 * std::hash<std::string>()(partition.first);
  seen_.resize(kRememberedKeys);
  SeenKey& seen = seen_[hash % kRememberedKeys];
  // The smallest hash keeps the slot. With very many keys, the newest would be evicted before it occurs again.
  if (hash < seen.hash) seen = {hash, partition.second};
  if (hash != seen.hash || seen.partition == partition.second) return "";
  has_seen_moved_key_ = true;
  return "the key of " + place_of_message(partition, message) + " was also in partition " +
         std::to_string(seen.partition) +
         ", so keys do not follow the partitions. Several shards may each compute a part of a key's result. Let all "
         "producers use the same partitioner, or add exchange(key)";
}

std::string Share::check_size(const std::string& topic, std::int32_t partitions) {
  if (is_whole()) return "";
  const detail::MutexLock lock(sizes_->mutex);
  // `last_sizes_` includes earlier runs, and so shows a change. `sizes_` has only this run, so each size is checked
  // once.
  const std::int32_t before = std::exchange(last_sizes_[topic], partitions);
  if (std::exchange(sizes_->of_topic[topic], partitions) == partitions) return "";
  const std::size_t shards = shard_.count;
  const std::string begin =
      "the topic " + topic + " has " + std::to_string(partitions) + (partitions == 1 ? " partition" : " partitions");
  if (!is_exchanged_ && before != 0 && !keeps_keys_in_shard(before, partitions, shards)) {
    return begin + " instead of " + std::to_string(before) +
           " now, so keys move to shards that lack their state. To avoid that, keep the number a multiple of " +
           std::to_string(shards) + ", or add exchange(key)";
  }
  if (shard_.index >= partitions) {
    return begin + ", so shard " + std::to_string(std::size_t{shard_.index}) + " of " + std::to_string(shards) +
           " reads none of them. Use at most as many shards as partitions";
  }
  for (const auto& [other, size] : sizes_->of_topic) {
    if (is_exchanged_ || keeps_keys_in_shard(size, partitions, shards)) continue;
    return begin + ", but " + other + " has " + std::to_string(size) +
           ", so equal keys of both can be in different shards. To join or merge them by key, give them the same "
           "number, or add exchange(key) to both";
  }
  return "";
}

}  // namespace penstock::kafka
