// Notices when a consumer skips messages, because its offset no longer exists. librdkafka reports that only in its log.
#pragma once

#include <librdkafka/rdkafka.h>

#include <memory>
#include <string>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "runtime/connectors/kafka/configuration.hpp"
#include "runtime/connectors/kafka/event_fd.hpp"

namespace penstock::kafka {

// Belongs to one client of librdkafka and must outlive it.
class OffsetResets {
 public:
  // `wake`: notified when take_notices() has something to return.
  explicit OffsetResets(std::shared_ptr<EventFd> wake) : wake_(std::move(wake)) {}

  // Reads the log of the client that is created from `conf`. It is still printed if `users` asks for that.
  void watch(const Conf& conf, const Settings& users);

  // Returns a sentence for each reset since the last call. Asks the broker for the first offset of these partitions,
  // which blocks for up to a second.
  std::vector<std::string> take_notices(rd_kafka_t* client);

 private:
  static constexpr std::size_t kMostLines = 4096;

  static void on_log(const rd_kafka_t* client, int level, const char* facility, const char* line);

  const std::shared_ptr<EventFd> wake_;
  int printed_level_ = -1;  // lines up to this level of syslog are printed
  detail::Mutex mutex_;
  std::vector<std::string> lines_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::kafka
