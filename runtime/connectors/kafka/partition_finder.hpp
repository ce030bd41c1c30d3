// Finds the partitions of topics and their first offsets, for a consumer that does not join its group.
#pragma once

#include <librdkafka/rdkafka.h>

#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "runtime/connectors/kafka/consumer_setup.hpp"
#include "runtime/connectors/kafka/event_fd.hpp"
#include "runtime/connectors/kafka/offset_tracker.hpp"

namespace penstock::kafka {

// Where a partition without a committed offset starts, as one of RD_KAFKA_OFFSET_*.
std::int64_t logical_offset_of(const std::string& auto_offset_reset);

// It has a thread, because these requests of librdkafka block. It repeats failed ones, and looks for new partitions
// every topic.metadata.refresh.interval.ms. Destroy it before the client.
class PartitionFinder {
 public:
  struct Problem {
    rd_kafka_resp_err_t error;
    std::string text;
  };
  struct Findings {
    std::vector<Commit> starts;     // each partition occurs only once in the life of the finder
    std::vector<Problem> problems;  // a topic has a further one only if its error changes
    bool is_complete = false;       // each topic has been found, or has a problem
  };

  // `saved`: the partitions whose offsets are known. `wake`: notified when take() has something to return.
  PartitionFinder(rd_kafka_t* client, const ConsumerSetup& setup, const std::vector<Commit>& saved,
                  std::shared_ptr<EventFd> wake);
  ~PartitionFinder();  // waits for a request in flight
  PartitionFinder(const PartitionFinder&) = delete;
  PartitionFinder& operator=(const PartitionFinder&) = delete;

  Findings take();
  // Sends no further request. Returns false if one is still in flight after this time.
  bool stop(Duration patience);

 private:
  struct Topic {
    std::map<std::int32_t, std::int64_t> offsets;  // saved or found
    std::set<std::int32_t> started;
    rd_kafka_resp_err_t reported = RD_KAFKA_RESP_ERR_NO_ERROR;
  };

  void run();
  bool pause(Duration time);
  rd_kafka_resp_err_t look_at(const std::string& name, Topic& topic);
  rd_kafka_resp_err_t find_offsets(std::vector<Commit>& starts, bool is_new_topic);
  void publish(const Findings& news);

  rd_kafka_t* const client_;
  const std::shared_ptr<EventFd> wake_;
  const std::int64_t reset_;  // auto_offset_reset as a logical offset
  const Duration first_pause_;
  const Duration longest_pause_;
  const Duration refresh_interval_;
  std::map<std::string, Topic> topics_;  // belongs to the thread

  detail::Mutex mutex_;
  std::condition_variable changed_;
  Findings findings_ PENSTOCK_GUARDED_BY(mutex_);
  bool is_stopping_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool has_ended_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace penstock::kafka
