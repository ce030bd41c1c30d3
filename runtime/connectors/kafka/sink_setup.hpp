// The arguments of to_kafka().
#pragma once

#include <string>

#include "penstock/connectors/to_kafka.hpp"
#include "runtime/connectors/kafka/configuration.hpp"

namespace penstock::detail {

struct KafkaSinkSetup {
  std::string topic;
  KafkaSinkOptions options;

  void check() const;  // throws Error
  kafka::Conf configure() const;
  kafka::Conf configure_transactions(const std::string& name) const;
};

}  // namespace penstock::detail
