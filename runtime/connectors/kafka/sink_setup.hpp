// The arguments of to_kafka().
#pragma once

#include <memory>
#include <string>

#include "penstock/connectors/to_kafka.hpp"
#include "runtime/connectors/kafka/configuration.hpp"
#include "runtime/connectors/kafka/inspection/lookups.hpp"

namespace penstock::detail {

struct KafkaSinkSetup {
  std::string topic;
  KafkaSinkOptions options;
  std::shared_ptr<HealthProbe> health_probe =
      kafka::make_health_probe("to_kafka()", options.brokers, options.config, options.oauth_token);

  void check() const;  // throws Error
  kafka::Conf configure() const;
  kafka::Conf configure_transactions(const std::string& name) const;
};

}  // namespace penstock::detail
