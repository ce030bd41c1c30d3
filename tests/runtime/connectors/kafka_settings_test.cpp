// Tests the settings that from_kafka() gives librdkafka.
#include <gtest/gtest.h>

#include "runtime/connectors/kafka/consumer_setup.hpp"

namespace penstock::kafka {
namespace {

constexpr const char* kQueueBackoff = "fetch.queue.backoff.ms";

// An older librdkafka refuses the setting, so configure() would throw if it tried it there.
TEST(KafkaSettings, ThePauseAfterAFullQueueIsShortWhereLibrdkafkaAllowsIt) {
  const Conf defaults{decltype(Conf::settings)(rd_kafka_conf_new()), {}};
  const bool has_setting = number_of(defaults, kQueueBackoff) > 0;
  ConsumerSetup setup{"from_kafka()", {"t"}, {.brokers = "127.0.0.1:1", .group = "g"}};
  EXPECT_EQ(number_of(setup.configure(), kQueueBackoff), has_setting ? 10 : 0);
  if (!has_setting) return;
  setup.options.config[kQueueBackoff] = "300";
  EXPECT_EQ(number_of(setup.configure(), kQueueBackoff), 300);
}

}  // namespace
}  // namespace penstock::kafka
