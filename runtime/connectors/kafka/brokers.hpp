// Tracks whether any broker answers, and sends a notice when that changes.
#pragma once

#include <librdkafka/rdkafka.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>

#include "penstock/reconnect.hpp"
#include "runtime/connectors/kafka/event_fd.hpp"
#include "runtime/state/health_probe.hpp"

namespace penstock::kafka {

// Belongs to one client of librdkafka and must outlive it. Call the functions on the loop's thread.
class Brokers {
 public:
  // A broker that starts may not know all topics for so long.
  static constexpr Duration kLongestStart = std::chrono::seconds{30};

  // `wake`: notified when a broker answers again.
  Brokers(std::string call, std::string addresses, ReconnectOptions options, std::shared_ptr<EventFd> wake,
          std::shared_ptr<detail::HealthProbe> health_probe)
      : call_(std::move(call)),
        addresses_(std::move(addresses)),
        options_(std::move(options)),
        wake_(std::move(wake)),
        health_probe_(std::move(health_probe)) {}

  // Makes the client that is created from `conf` report answers of brokers.
  void watch(rd_kafka_conf_t* conf);

  // Handles an error event. Returns false if the caller must report it.
  bool take(rd_kafka_resp_err_t error, const char* text);
  void look();  // call it after a wake-up

  bool away() const { return away_; }
  // Whether a broker has refused the login, and none has answered a request since.
  bool refuses_login() const { return refuses_login_; }
  bool may_be_starting() const { return away_ || std::chrono::steady_clock::now() - kLongestStart < last_failure_; }
  // Why the last connection failed. Empty if none has.
  const std::string& reason() const { return reason_; }

 private:
  static rd_kafka_resp_err_t on_new(rd_kafka_t*, const rd_kafka_conf_t*, void*, char*, size_t);
  static rd_kafka_resp_err_t on_response(rd_kafka_t*, int, const char*, int32_t, int16_t, int16_t, int32_t, size_t,
                                         int64_t, rd_kafka_resp_err_t, void*);
  void tell(const std::string& text) { detail::notice(options_, call_, text); }

  const std::string call_;
  const std::string addresses_;
  const ReconnectOptions options_;
  const std::shared_ptr<EventFd> wake_;
  const std::shared_ptr<detail::HealthProbe> health_probe_;
  TimePoint last_failure_ = TimePoint::min();
  std::string reason_;                 // why the last connection failed
  std::atomic<bool> away_{false};      // set on the loop's thread, read on librdkafka's
  std::atomic<bool> answered_{false};  // set on librdkafka's thread, read on the loop's
  std::atomic<bool> refuses_login_{false};
};

}  // namespace penstock::kafka
