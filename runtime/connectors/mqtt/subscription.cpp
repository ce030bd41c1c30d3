// Subscribes from_mqtt() to its topics, and warns if the broker's answers show that messages can be lost.
#include "runtime/connectors/mqtt/subscription.hpp"

#include <algorithm>
#include <cstddef>

namespace penstock::mqtt {

// Subscribes unless the broker has confirmed the subscription in this session. That a session exists is not enough,
// because the connection may have broken between the login and the subscription. Subscribing at every connection would
// repeat all retained messages.
void Subscription::connected(Connection& connection, bool session_present) {
  is_confirmed_ = is_confirmed_ && session_present;
  if (!is_confirmed_) connection.subscribe(filters_, qos_);
  // Warn once if the broker has lost a session that it should have. Without a client id, or with QoS 0, the broker
  // would not have kept messages anyway. `granted_` is empty until this process has subscribed.
  const bool is_lost = expects_session_ && !session_present;
  expects_session_ = expects_session_ && session_present;
  if (!is_lost || client_id_.empty() || qos_ == 0) return;
  connection.complain("has no session for '" + client_id_ +
                      (granted_.empty() ? "'. If this source has run before," : "', so") +
                      " any messages that were published while it was disconnected are lost. Check that the broker "
                      "stores its sessions, and that they do not expire");
}

void Subscription::subscribed(Connection& connection, const std::vector<int>& granted) {
  for (std::size_t i = 0; i < filters_.size(); ++i) {
    if (i >= granted.size() || granted[i] > 2)
      return connection.refuse("no permission to subscribe to '" + filters_[i] + "'");
  }
  is_confirmed_ = expects_session_ = true;
  // Warn if a filter has got a lower QoS than the source has asked for, unless the last answer was the same.
  const auto lowest = std::min_element(granted.begin(), granted.begin() + std::ssize(filters_));
  if (std::exchange(granted_, granted) == granted || *lowest >= qos_) return;
  connection.complain("grants only QoS " + std::to_string(*lowest) + " instead of " + std::to_string(qos_) + " for '" +
                      filters_[static_cast<std::size_t>(lowest - granted.begin())] + "', so messages can " +
                      (*lowest == 0 ? "be lost" : "arrive twice") + ". Raise the broker's maximum QoS");
}

}  // namespace penstock::mqtt
