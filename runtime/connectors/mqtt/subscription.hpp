// Subscribes when a connection needs it, and checks the answers of the broker.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "runtime/connectors/mqtt/connection.hpp"

namespace penstock::mqtt {

// It lasts from one start() to the next. Use it on the loop's thread.
class Subscription {
 public:
  Subscription(std::vector<std::string> filters, const FromMqttOptions& options)
      : filters_(std::move(filters)), client_id_(options.client_id), qos_(options.qos) {}

  // Says that the program continues an earlier run, so the broker should have kept messages.
  void expect_session() { expects_session_ = true; }
  bool is_confirmed() const { return is_confirmed_; }

  // For the Events of the same names.
  void connected(Connection& connection, bool session_present);
  void subscribed(Connection& connection, const std::vector<int>& granted);

 private:
  std::vector<std::string> filters_;
  std::string client_id_;
  int qos_;
  bool expects_session_ = false;
  bool is_confirmed_ = false;
  std::vector<int> granted_;  // the last answer
};

}  // namespace penstock::mqtt
