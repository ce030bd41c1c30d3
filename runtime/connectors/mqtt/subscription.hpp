// Subscribes a from_mqtt() to its filters when a connection needs that, and checks the answers of the broker. The
// sources with and without the option `durable` share this code.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "runtime/connectors/mqtt/connection.hpp"

namespace penstock::mqtt {

// Remembers whether the broker's session has the subscription. It complains if the broker has lost the session or
// grants a lower QoS, and refuses the connection if a filter is not permitted. The object lasts from one start() to the
// next. Use it on the loop's thread.
class Subscription {
 public:
  Subscription(std::vector<std::string> filters, const FromMqttOptions& options)
      : filters_(std::move(filters)), client_id_(options.client_id), qos_(options.qos) {}

  // Says that the program continues an earlier run, so the broker should have kept messages.
  void expect_session() { expects_session_ = true; }
  bool is_confirmed() const { return is_confirmed_; }

  // Call these two functions from the functions of Events that have the same names.
  void connected(Connection& connection, bool session_present);
  void subscribed(Connection& connection, const std::vector<int>& granted);

 private:
  std::vector<std::string> filters_;
  std::string client_id_;
  int qos_;
  bool expects_session_ = false;
  bool is_confirmed_ = false;
  std::vector<int> granted_;  // the QoS of each filter in the broker's last answer
};

}  // namespace penstock::mqtt
