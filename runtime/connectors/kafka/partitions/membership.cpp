// Compares the partitions that exist with those that the consumer group has assigned to this source. A partition that
// the source does not get shows that the group has another member.
#include "runtime/connectors/kafka/partitions/membership.hpp"

#include <algorithm>
#include <utility>

namespace penstock::kafka {

void Membership::rebalance_ends(const std::set<PartitionKey>& assigned) {
  is_settled_ = true;
  for (const auto& [topic, number] : assigned) {
    expected_.erase({topic, number});
    if (const auto known = known_.find(topic); known != known_.end())
      known->second = std::max(known->second, number + 1);
  }
}

// Partitions are numbered from 0, and are added only at the end. So if the group knows one partition, it knows all
// lower ones, and the loop runs downwards. A partition counts as known if this consumer has it, or if the wait for it
// is over. Higher ones are expected. A known partition that this consumer lacks belongs to another member.
void Membership::listed(const std::map<std::string, std::int32_t>& sizes, const std::set<PartitionKey>& assigned,
                        TimePoint now) {
  const auto known_before = std::exchange(known_, {});
  const auto expected_before = std::exchange(expected_, {});
  bool lacks_one = false;
  for (const auto& [topic, size] : sizes) {
    const auto before = known_before.find(topic);
    // The group is assumed to know all partitions of a topic that is listed for the first time.
    std::int32_t& known = known_[topic] = before != known_before.end() ? std::min(before->second, size) : size;
    for (std::int32_t number = size - 1; number >= 0; --number) {
      const PartitionKey partition{topic, number};
      const auto waiting = expected_before.find(partition);
      const TimePoint deadline = waiting != expected_before.end() ? waiting->second : now + kLongestWait;
      const bool has_it = assigned.contains(partition);
      if (has_it || (is_settled_ && now >= deadline)) known = std::max(known, number + 1);
      if (number >= known) expected_[partition] = deadline;
      lacks_one = lacks_one || (!has_it && number < known);
    }
  }
  if (is_settled_) is_shared_ = lacks_one;
  // A new partition may go to the other member, so the watermark must not wait for it.
  if (is_shared_) expected_.clear();
}

}  // namespace penstock::kafka
