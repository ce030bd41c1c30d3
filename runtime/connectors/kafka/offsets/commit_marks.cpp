// Writes a label, the *mark*, into the offsets that a snapshot commits to Kafka, and reads the marks of other commits.
// They reveal a second program that reads the same partitions, so that each message is processed twice.
#include "runtime/connectors/kafka/offsets/commit_marks.hpp"

#include <random>

namespace penstock::kafka {
namespace {

constexpr std::string_view kMarkBegins = "penstock snapshot ";

}  // namespace

std::string mark_of_run(const void* graph) {
  static const std::uint64_t of_process = [] {
    std::random_device random;
    return std::uniform_int_distribution<std::uint64_t>()(random);
  }();
  return std::string(kMarkBegins) + std::to_string(of_process ^ reinterpret_cast<std::uintptr_t>(graph)) + " ";
}

void set_metadata(rd_kafka_topic_partition_t& commit, std::string_view text) {
  commit.metadata = rd_kafka_mem_malloc(nullptr, text.size());  // the list frees it
  commit.metadata_size = text.copy(static_cast<char*>(commit.metadata), text.size());
}

std::string_view metadata_of(const rd_kafka_topic_partition_t& commit) {
  if (commit.metadata == nullptr) return {};
  return {static_cast<const char*>(commit.metadata), commit.metadata_size};
}

void set_marks(rd_kafka_topic_partition_list_t& commits, const std::string& run, std::uint64_t number) {
  const std::string mark = run + std::to_string(number);
  for (int i = 0; i < commits.cnt; ++i) set_metadata(commits.elems[i], mark);
}

std::string_view mark_in(const rd_kafka_topic_partition_t& commit) {
  const std::string_view text = metadata_of(commit);
  return text.starts_with(kMarkBegins) ? text : std::string_view();
}

// The first mark that is seen proves nothing, because an earlier run may have left it. Without a lease, any later mark
// of another run is proof. With a lease, two more cases are harmless. A copy that has lost its lease sees the marks of
// its successor. And the successor may see one late commit that the replaced copy had queued. So the proof is then two
// different marks of the same other run, which only a running program makes.
bool OtherCopies::is_proof(const PartitionKey& partition, std::string_view mark) {
  if (lease_ && !lease_->is_held()) return false;
  Marks& seen = seen_.try_emplace(partition, Marks{std::string(mark)}).first->second;
  if (mark.empty() || mark == seen.first || mark.starts_with(own_run_)) return false;
  const std::string before = std::exchange(seen.last_foreign, std::string(mark));
  // The text up to the last space of a mark identifies its run.
  return !lease_ || (before != mark && before.starts_with(mark.substr(0, mark.rfind(' ') + 1)));
}

}  // namespace penstock::kafka
