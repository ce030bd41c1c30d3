// Starts the partitions of a from_kafka() source that does not join its consumer group: one in a persisted graph, a
// shard, or one that only feeds the tables of look_up(). Such a consumer assigns partitions to itself, because the
// state of a key cannot follow its partition to another member of the group.
//
// The PartitionFinder finds each partition and its *start*, the offset at which reading begins. These functions of
// Consumer (consumer.hpp) pass the starts to librdkafka, and record them in `context_.positions`, which is null if the
// group keeps the offsets. They run on the loop's thread.
#include <exception>
#include <string>
#include <utility>
#include <vector>

#include "penstock/detail/sources/coroutine_source.hpp"
#include "runtime/connectors/kafka/consumer.hpp"
#include "runtime/connectors/kafka/offsets/commit_marks.hpp"
#include "runtime/connectors/kafka/partitions/partition_list.hpp"
#include "runtime/connectors/kafka/temporary_errors.hpp"
#include "runtime/sources/table_refresh.hpp"

namespace penstock::kafka {

// Starts the partitions that the PartitionFinder has found, and reports its notices and problems. If the source has
// fingerprints of a partition's messages (fingerprints.hpp), that partition waits until the Inspector has checked that
// the brokers still have these messages. Otherwise its offset could belong to a topic that was deleted.
void Consumer::assign_found(const PartitionFinder::Findings& found) {
  if (found.has_stale_rows && context_.table.is_strict && !accepts(detail::Risk::kLostInput))
    return refuse(detail::Risk::kLostInput, found.notices.back());
  // The saved table may have missed deletions, so the source reads its topics again from the beginning.
  if (found.reloads_table) {
    fingerprints_.keep_only({});
    context_.table_state->current_at = kIsReloading;
    // This makes look_up() drop the rows of earlier runs once the source has caught up.
    detail::announce_whole_table(*context_.node);
  }
  std::vector<Commit> starts;
  for (const Commit& start : found.starts) {
    const PartitionKey key{start.topic, start.partition};
    if (!context_.positions || !fingerprints_.knows(key)) {
      starts.push_back(start);
      continue;
    }
    assigned_.assign(key);
    inspector_->compare(fingerprints_.before_start(key));
  }
  start_reading(starts);
  // If the finder has said whether all partitions have their starts, the watermark stops or continues to wait for more.
  if (found.is_complete) {
    if (*found.is_complete) {
      assigned_.assignment_done();
    } else {
      assigned_.await_assignment();
    }
  }
  for (const std::string& text : found.notices) tell(text);
  if (found.sizes) {
    // A shard's first partition has the shard's index as its number. If the topic is too small to have it, the source
    // notes that it must read all of that partition once it is added.
    const std::size_t first = context_.share->shard().index;
    for (const auto& [topic, partitions] : *found.sizes) {
      if (context_.positions && std::cmp_greater_equal(first, partitions) && std::in_range<std::int32_t>(first))
        context_.positions->expect(topic, static_cast<std::int32_t>(first));
      tell(context_.share->check_size(topic, partitions));
    }
  }
  for (const PartitionFinder::Problem& problem : found.problems) {
    // take() returns true for an error that belongs to an outage of the brokers, which is reported separately.
    if (!brokers_->take(problem.error, problem.text.c_str())) report_error(problem.error, problem.text);
  }
}

// Starts the partitions that have waited for that check. A check that got an error does not hold the partition back:
// the consumer meets the same error when it reads, and reports it. The check is repeated later.
void Consumer::start_compared(const std::vector<Comparison>& compared) {
  std::vector<Commit> starts;
  for (const Comparison& done : compared) {
    if (!done.is_before_start) continue;
    const auto& [topic, number] = done.partition;
    starts.push_back({topic, number, context_.positions->find(topic, number)->next()});
    if (done.result != Comparison::Result::kDifferent && done.result != Comparison::Result::kShorter) continue;
    const auto start = start_in_changed(done, starts.back().offset);
    if (!start) return;
    starts.back().offset = *start;
  }
  start_reading(starts);
}

// Returns where to start in a partition that no longer has the messages that the source has read. The source cannot tell
// a new topic from a lost end, so it fails unless the user has said which it is.
std::optional<std::int64_t> Consumer::start_in_changed(const Comparison& done, std::int64_t saved) {
  const std::string text = name_of(done.partition) + " no longer has the messages that the source has read";
  const bool is_new_topic = accepts(detail::Risk::kRepeatedInput);
  if (!is_new_topic && !accepts(detail::Risk::kLostInput)) {
    refuse(detail::Risk::kRepeatedInput, text + two_causes());
    return std::nullopt;
  }
  const std::int64_t start = is_new_topic ? done.beginning : std::min(saved, done.end);
  tell(text + ". The source continues at the offset " + std::to_string(start));
  fingerprints_.forget(done.partition);
  if (is_new_topic) assigned_.rewind(done.partition);
  return start;
}

// Makes librdkafka fetch the partitions from these offsets, and makes the Inspector watch them.
void Consumer::start_reading(const std::vector<Commit>& starts) {
  if (starts.empty()) return;
  if (!context_.positions) {
    assign(list_of(starts).get());
    return inspector_->watch(reading_);
  }
  for (const Commit& start : starts) {
    context_.positions->start_at(start);
    context_.lag->starts_at({start.topic, start.partition}, start.offset);
    prepare_to_read(start.topic.c_str(), start.partition);
  }
  context_.positions->save_new_starts();
  inspector_->watch(reading_);
  if (const OwnedError refused{rd_kafka_incremental_assign(client_, list_of(starts).get())})
    fail(std::make_exception_ptr(error(rd_kafka_error_string(refused.get()))));
}

void Consumer::tell_of_members() const {
  tell("cannot commit offsets, because the group " + setup_->options.group +
       " has other members. With persist() or a shard, this source does not share its partitions with them. " +
       kAdviceOnShards);
}

// Reports why the offsets of a snapshot could not be committed to the group. This consumer takes part in no rebalance,
// so an error of that kind means that the group has other members.
void Consumer::report_commit_problem() {
  const auto failed = context_.positions->take_commit_problem();
  if (is_of_a_rebalance(failed)) {
    tell_of_members();
  } else if (failed != RD_KAFKA_RESP_ERR_NO_ERROR) {
    context_.report(std::make_exception_ptr(error("a commit failed and will be repeated: " + text_of(failed))));
  }
}

}  // namespace penstock::kafka
