// Commits the offsets of each snapshot to Kafka's consumer group, so that Kafka's tools can show how far a persisted
// from_kafka() source has read. The source itself does not need these commits, because it continues from the offsets in
// its snapshot. Positions (positions.hpp) calls this class after each snapshot.
#pragma once

#include <librdkafka/rdkafka.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "runtime/connectors/kafka/configuration.hpp"
#include "runtime/connectors/kafka/offset_tracker.hpp"

namespace penstock::kafka {

// Sends the commits of one source. It has a client of its own, because the last snapshot comes after the consumer has
// stopped. Only one thread at a time may send. No function throws: a commit that failed is repeated with the next
// snapshot.
class GroupCommits {
 public:
  using Problem = rd_kafka_resp_err_t;

  // `call` begins messages, and `conf` configures the client. `run` comes from mark_of_run() in commit_marks.hpp, and
  // labels the commits as those of this graph.
  GroupCommits(const char* call, Conf conf, std::string run);
  ~GroupCommits() { disconnect(); }
  GroupCommits(const GroupCommits&) = delete;
  GroupCommits& operator=(const GroupCommits&) = delete;

  // Sends a commit without waiting for the answer.
  void send(const std::vector<Commit>& offsets);
  // Sends the commit of a source that has stopped. The program may exit next, so this waits for the answer and
  // disconnects. Further calls with the same offsets do nothing.
  void send_last(const std::vector<Commit>& offsets, Duration patience);

  // Returns why commits fail, once for each new reason. Lost connections do not count. Any thread may call it.
  Problem take_problem() { return problem_.exchange(RD_KAFKA_RESP_ERR_NO_ERROR); }

 private:
  // send() skips its commit while this many have no answer yet.
  static constexpr std::size_t kMostInFlight = 8;

  void begin(const std::vector<Commit>& offsets);
  void take_answers(Duration patience);
  void note(Problem outcome);
  void disconnect();

  const char* const call_;
  const Conf conf_;
  const std::string run_;
  std::uint64_t sent_ = 0;  // the number of commits so far, which ends the label of each
  rd_kafka_t* client_ = nullptr;
  Queue answers_;
  std::size_t in_flight_ = 0;
  std::vector<Commit> last_;                                  // the offsets of send_last(), until the next send()
  Problem outcome_ = RD_KAFKA_RESP_ERR_NO_ERROR;              // the result of the latest commit
  std::atomic<Problem> problem_{RD_KAFKA_RESP_ERR_NO_ERROR};  // for take_problem()
};

}  // namespace penstock::kafka
