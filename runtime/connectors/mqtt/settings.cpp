// Checks the Settings of an MQTT Connection (connection.hpp). So from_mqtt() and to_mqtt() throw Error for an invalid
// option when they are called, instead of failing to connect later.
#include <chrono>
#include <string>

#include "penstock/detail/utf8.hpp"
#include "penstock/error.hpp"
#include "runtime/connectors/mqtt/connection.hpp"
#include "runtime/connectors/secrets.hpp"

namespace penstock::mqtt {

void check_qos(const char* call, int qos) {
  if (qos < 0 || qos > 2) throw Error(std::string(call) + ": qos must be 0, 1 or 2, but is " + std::to_string(qos));
}

void check(const Settings& settings) {
  using std::chrono::seconds;
  const std::string call = settings.call;
  if (settings.host.empty()) throw Error(call + ": host must not be empty");
  connectors::check_has_no_login(call + ": host", settings.host);
  if (settings.port == 0) throw Error(call + ": port must not be 0");
  if (settings.keepalive < seconds(5) || settings.keepalive > seconds(65'535)) {
    throw Error(call + ": keepalive must be between 5 s and 65,535 s");
  }
  settings.connect_timeout.positive(call + ": connect_timeout");
  if (settings.username.empty() && !settings.password.empty()) {
    throw Error(call + ": a password needs a username");
  }
  if (!detail::is_utf8(settings.client_id) || !detail::is_utf8(settings.username)) {
    throw Error(call + ": client_id and username must be UTF-8");
  }
  detail::check_reconnect(settings.call, settings.reconnect);
}

}  // namespace penstock::mqtt
