// Commits the offsets of each snapshot to Kafka's consumer group, so that Kafka's tools can show the source's progress.
// The source does not depend on these commits, so a failed one is only reported.
#include "runtime/connectors/kafka/offsets/group_commits.hpp"

#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/connectors/kafka/offsets/commit_marks.hpp"
#include "runtime/connectors/kafka/partitions/partition_list.hpp"
#include "runtime/connectors/kafka/teardown.hpp"
#include "runtime/connectors/kafka/temporary_errors.hpp"

namespace penstock::kafka {

GroupCommits::GroupCommits(const char* call, Conf conf, std::string run)
    : call_(call), conf_(std::move(conf)), run_(std::move(run)) {
  // This client asks only for the answers to commits, because the consumer reports the errors of connections.
  rd_kafka_conf_set_events(conf_.get(), RD_KAFKA_EVENT_OFFSET_COMMIT);
}

void GroupCommits::send(const std::vector<Commit>& offsets) {
  last_.clear();
  take_answers(Duration::zero());
  if (in_flight_ < kMostInFlight) begin(offsets);
}

void GroupCommits::send_last(const std::vector<Commit>& offsets, Duration patience) {
  if (std::exchange(last_, offsets) == offsets) return;
  begin(offsets);
  take_answers(patience);
  if (const Problem failed = in_flight_ > 0 ? RD_KAFKA_RESP_ERR__TIMED_OUT : outcome_) {
    detail::log(LogLevel::kWarning, call_,
                "the snapshot is saved, but its offsets were not committed to the group: " + text_of(failed));
  }
  disconnect();
}

// Sends one commit, and first creates the client if there is none. The commit then counts as in flight, unless
// librdkafka refuses it at once.
void GroupCommits::begin(const std::vector<Commit>& offsets) {
  if (client_ == nullptr) {
    try {
      client_ = make_client(call_, RD_KAFKA_CONSUMER, conf_.copy());
    } catch (const Error&) {
      return note(RD_KAFKA_RESP_ERR__CRIT_SYS_RESOURCE);  // GCOVR_EXCL_LINE: the consumer has the same settings
    }
    rd_kafka_poll_set_consumer(client_);
    answers_.reset(rd_kafka_queue_get_consumer(client_));
  }
  const PartitionList list = list_of(offsets);
  set_marks(*list, run_, ++sent_);
  const Problem refused = rd_kafka_commit_queue(client_, list.get(), answers_.get(), nullptr, nullptr);
  if (refused != RD_KAFKA_RESP_ERR_NO_ERROR) {
    note(refused);
  } else {
    ++in_flight_;
  }
}

// Collects the answers to the commits in flight, for up to `patience`. A commit has failed if any partition has.
void GroupCommits::take_answers(Duration patience) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  while (in_flight_ > 0) {
    const Event event(
        rd_kafka_queue_poll(answers_.get(), milliseconds_until(deadline, std::chrono::steady_clock::now())));
    if (!event) return;
    if (rd_kafka_event_type(event.get()) != RD_KAFKA_EVENT_OFFSET_COMMIT) continue;
    --in_flight_;
    Problem outcome = rd_kafka_event_error(event.get());
    each(rd_kafka_event_topic_partition_list(event.get()), [&](const rd_kafka_topic_partition_t& part) {
      if (outcome == RD_KAFKA_RESP_ERR_NO_ERROR) outcome = part.err;
    });
    note(outcome);
  }
}

// Records the result of a commit. An error goes to take_problem() only if it is new and no lost connection.
void GroupCommits::note(Problem outcome) {
  const bool is_new = std::exchange(outcome_, outcome) != outcome;
  if (is_new && outcome != RD_KAFKA_RESP_ERR_NO_ERROR && !is_of_the_connection(outcome)) problem_ = outcome;
}

// Destroying a client waits for outstanding answers, up to session.timeout.ms. The caller must not wait for that, so a
// detached thread destroys a client that has commits in flight.
void GroupCommits::disconnect() {
  if (client_ == nullptr) return;
  take_answers(Duration::zero());
  answers_.reset();
  const auto destroy = [client = std::exchange(client_, nullptr)] { destroy_consumer(client); };
  if (std::exchange(in_flight_, 0) == 0) return destroy();
  std::thread(destroy).detach();
}

}  // namespace penstock::kafka
