// The consumer of a persisted graph assigns all partitions to itself, because the state of a key cannot follow its
// partition to another member of the group.
#include <exception>
#include <string>

#include "runtime/connectors/kafka/consumer.hpp"
#include "runtime/connectors/kafka/partition_list.hpp"
#include "runtime/connectors/kafka/temporary_errors.hpp"

namespace penstock::kafka {

void Consumer::assign_found() {
  const PartitionFinder::Findings found = finder_->take();
  for (const Commit& start : found.starts) {
    context_.positions->start_at(start);
    prepare_to_read(start.topic.c_str(), start.partition);
  }
  context_.positions->save_new_starts();
  if (found.is_complete) assigned_.assignment_done();
  if (!found.starts.empty()) {
    const std::unique_ptr<rd_kafka_error_t, Destroy<rd_kafka_error_destroy>> refused(
        rd_kafka_incremental_assign(client_, list_of(found.starts).get()));
    if (refused) fail(std::make_exception_ptr(error(rd_kafka_error_string(refused.get()))));
  }
  for (const PartitionFinder::Problem& problem : found.problems) handle_error(problem.error, problem.text);
}

void Consumer::report_commit_problem() {
  const auto failed = context_.positions->take_commit_problem();
  if (is_of_a_rebalance(failed)) {
    detail::notice(setup_->options.reconnect, setup_->call,
                   "cannot commit offsets, because the group " + setup_->options.group +
                       " has other members. The snapshots have the offsets. Give this program its own group");
  } else if (failed != RD_KAFKA_RESP_ERR_NO_ERROR) {
    context_.report(std::make_exception_ptr(error("a commit failed and will be repeated: " + text_of(failed))));
  }
}

}  // namespace penstock::kafka
