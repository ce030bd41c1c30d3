// A copy of a program may lose its connection to a server, such as Kafka, while a standby on another machine still
// reaches that server. The copy should then hand its shard over to the standby. A HealthProbe lets the store of the
// state find out whether a connector of this process reaches its server.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <utility>

namespace penstock::detail {

// A connector and the store of the state share a HealthProbe, which the connector declares in its StateSpec. The
// connector reports its outages, and the store probes the server before it hands a shard over. The class is
// thread-safe.
class HealthProbe {
 public:
  static constexpr std::chrono::seconds kLongestProbe{3};

  // `probe` logs in on a connection of its own, changes nothing on the server, and throws if that fails or takes longer
  // than kLongestProbe. It runs on any thread, also before the node starts and after it was destroyed.
  explicit HealthProbe(std::function<void()> probe) : probe_(std::move(probe)) {}

  // The connector may report any outage, even one that affects all copies. The shard is handed over only if probe()
  // fails in this copy and succeeds in the standby.
  void set_in_outage(bool is_in_outage) { is_in_outage_ = is_in_outage; }
  bool is_in_outage() const { return is_in_outage_; }
  void probe() const { probe_(); }

  // Notes that this copy no longer owns the saved state. A sink then fails its elements with kAbandoned instead of
  // reconnecting, so that the program ends.
  void abandon() { is_abandoned_ = true; }
  bool is_abandoned() const { return is_abandoned_; }
  static constexpr const char* kAbandoned = "the server is unreachable, and this instance no longer runs the stream";

 private:
  const std::function<void()> probe_;
  std::atomic<bool> is_in_outage_{false};
  std::atomic<bool> is_abandoned_{false};
};

}  // namespace penstock::detail
