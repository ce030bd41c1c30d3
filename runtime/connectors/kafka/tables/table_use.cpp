// Examines how a from_kafka() source fills the table of a look_up(). It also checks whether a saved table is so old
// that Kafka may have dropped *tombstones*, the messages that delete rows, before the source has read them.
#include "runtime/connectors/kafka/tables/table_use.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <map>
#include <set>

#include "penstock/detail/time/nanos.hpp"
#include "runtime/connectors/kafka/inspection/lookups.hpp"
#include "runtime/graph/topology/table_paths.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::kafka {

TableUse table_use_of(detail::NodeBase& source, const ConsumerSetup& setup) {
  // kOnlyStreams makes these searches of the graph ignore the edges that carry failed elements.
  const detail::OutputFacts output = detail::output_of(source, detail::kOnlyStreams);
  if (!output.fills_table && !output.keeps_rows) return {};
  TableUse use;
  const bool has_pattern = std::ranges::any_of(setup.topics, [](const auto& topic) { return topic.starts_with('^'); });
  const bool can_read_all = !has_pattern && setup.reset_offset() != RD_KAFKA_OFFSET_END;
  use.is_strict = output.keeps_rows;
  use.can_reload = can_read_all && !use.is_strict && detail::only_feeds_tables(source);
  use.reads_all = use.can_reload || (can_read_all && use.is_strict);
  for (const detail::NodePtr& node : detail::nodes_after(source, detail::kOnlyStreams)) {
    if (node->facts().keeps_rows) use.look_up = node->name();
    // A node with this fact stores the table, and the look_up() follows it.
    if (!node->facts().replaces_rows) continue;
    const auto sources = detail::sources_of_table(*node->inlets().front());
    // An obstacle is a node after which a row may depend on several messages, so reading again could give other rows.
    use.can_reload = use.can_reload && sources.size() == 1 && sources.front().obstacle.empty();
    for (const detail::NodePtr& next : detail::downstreams_of(*node)) use.look_up = next->name();
  }
  return use;
}

ExpiredTombstones find_expired_tombstones(rd_kafka_t* client, const std::vector<Commit>& offsets,
                                          detail::EventNanos time) {
  // An earlier run was stopped while it read the table again. Reporting any topic as expired repeats that reading.
  if (time == kIsReloading) return {.topic = offsets.front().topic};
  constexpr int kAttempts = 3;
  constexpr Duration kTimeout = std::chrono::seconds{3};
  const std::int64_t age_ms = (detail::nanos_of(std::chrono::system_clock::now()) - time) / 1'000'000;
  std::set<PartitionKey> partitions;
  for (const Commit& next : offsets) partitions.emplace(next.topic, next.partition);
  const auto ends = ask_for_bounds(client, partitions, RD_KAFKA_OFFSET_END, kTimeout);
  // Only a topic with messages after the saved offsets can have had a tombstone that the table has missed.
  std::map<std::string, bool> has_news;
  for (const Commit& next : offsets) {
    const auto end = ends.find({next.topic, next.partition});
    has_news[next.topic] |= end == ends.end() || end->second > next.offset;
  }
  ExpiredTombstones expired;
  if (std::ranges::none_of(has_news, [](const auto& entry) { return entry.second; })) return expired;
  for (const auto& [topic, is_changed] : has_news) {
    Settings settings;
    for (int i = 0; i < kAttempts && settings.empty(); ++i) settings = ask_for_settings(client, topic, kTimeout);
    const bool are_known = !settings.empty();
    // If the brokers do not tell, assume the worst policy and Kafka's default time.
    settings.insert({{"cleanup.policy", "compact,delete"}, {"delete.retention.ms", "86400000"}});
    const std::string& policy = settings["cleanup.policy"];
    if (policy != "compact") expired.topics_have_all_rows = false;
    // Only compaction drops tombstones, and only after delete.retention.ms.
    if (is_changed && policy != "delete" &&
        age_ms >= std::strtoll(settings["delete.retention.ms"].c_str(), nullptr, 10)) {
      expired.topic = topic;
      expired.are_settings_known = are_known;
    }
  }
  return expired;
}

}  // namespace penstock::kafka
