// Reads the access file of a connected client or worker from time to time, and warns before its certificate expires.
#pragma once

#include <spdlog/logger.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "proto/access/certificate.hpp"
#include "proto/access/credentials.hpp"

namespace penstock::proto_link {

// Not thread-safe.
class AccessWatch {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // `log` must outlive the watch.
  AccessWatch(proto_access::Credentials credentials, spdlog::logger& log)
      : credentials_(std::move(credentials)), log_(log) {
    if (!credentials_.uses_tls()) next_look_ = TimePoint::max();
  }

  TimePoint next_look() const { return next_look_; }

  // Returns an error if the certificate has expired.
  absl::Status look(TimePoint now) {
    using namespace std::chrono_literals;
    const absl::Status file = credentials_.refresh();
    const proto_access::Holder holder = credentials_.access()->holder;
    const proto_access::WallTime wall = proto_access::wall_now();
    next_look_ = now + std::clamp<std::chrono::seconds>((holder.expires - wall) / 100, 1s, 60s);
    if (wall > holder.expires) return proto_access::check_dates(holder, wall, "this machine");
    if (!serial_.empty() && serial_ != holder.serial) {
      log_.info("now using {}, which expires at {}", holder.in_words(), proto_access::in_words(holder.expires));
      next_warning_ = {};
    }
    serial_ = holder.serial;
    if (now < next_warning_ || (file.ok() && !holder.expires_soon(wall))) return absl::OkStatus();
    next_warning_ = now + 1h;
    if (!file.ok()) {
      log_.warn("{}. The certificate that it had before is still used", std::string(file.message()));
    } else {
      log_.warn("{} expires at {}. Run `penstock access renew`, and {}", holder.in_words(),
                proto_access::in_words(holder.expires),
                credentials_.is_renewable() ? "replace " + credentials_.path() : "restart this worker");
    }
    return absl::OkStatus();
  }

 private:
  const proto_access::Credentials credentials_;
  spdlog::logger& log_;
  TimePoint next_look_{};
  TimePoint next_warning_{};
  std::string serial_;
};

}  // namespace penstock::proto_link
