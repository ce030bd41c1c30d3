// Keeps a session with the scheduler alive beyond the life of its certificates. It regularly reads the access file,
// moves the session to renewed certificates, and warns before a certificate expires.
#include "proto/link/access_watch.hpp"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/access/certificate.hpp"
#include "proto/link/callback_thread.hpp"
#include "proto/random.hpp"

namespace penstock::proto_link {
namespace {

// This long before the scheduler's certificate ends, a peer asks for the next one.
constexpr std::chrono::seconds kRenewalMargin{10};

}  // namespace

AccessWatch::AccessWatch(proto_access::Credentials credentials, std::string address, spdlog::logger& log)
    : credentials_(std::move(credentials)), address_(std::move(address)), log_(log) {}

const std::string& AccessWatch::begin_session() {
  if (!credentials_.uses_tls()) return key_;
  next_look_ = {};
  shown_ = credentials_.access();
  scheduler_chain_.clear();
  return key_ = proto_random::token();
}

absl::Status AccessWatch::look(TimePoint now, const std::string& first_chain) {
  using namespace std::chrono_literals;
  next_look_ = now + 1s;
  // First check the own certificate.
  const absl::Status file = credentials_.refresh();
  const std::shared_ptr<const proto_access::Access> own = credentials_.access();
  const proto_access::WallTime wall = proto_access::wall_now();
  if (wall > own->holder.expires) return proto_access::check_dates(own->holder, wall, "this machine");
  report(now, file, own->holder);
  // Then wait for a renewal that is running, or take its result.
  if (renewal_ && !renewal_->is_done()) return absl::OkStatus();
  const bool has_failed = renewal_ && !finish_renewal(now);
  if (scheduler_chain_.empty()) scheduler_chain_ = first_chain;

  // Then check the scheduler's certificate. A distrusted one ends the session only after a renewal has failed. A
  // renewal begins if that certificate is distrusted or about to expire, or if the own access has changed.
  proto_access::WallTime first_end = own->holder.expires;
  if (!scheduler_chain_.empty()) {
    const auto scheduler = credentials_.check_server(scheduler_chain_, proto_access::Role::kScheduler);
    if (!scheduler.ok() && has_failed) {
      return absl::UnauthenticatedError(absl::StrCat("its ", scheduler.status().message()));
    }
    if (!has_failed && (!scheduler.ok() || own != shown_ || scheduler->expires - wall <= kRenewalMargin)) {
      // dispose() deletes the renewal on another thread if the present one must not wait for it.
      renewal_.reset(new Renewal(credentials_, address_, key_), CallbackThread::dispose<Renewal>);
      return absl::OkStatus();
    }
    first_end = std::min({first_end, shown_->holder.expires, scheduler->expires});
  }
  // The looks become more frequent as the first certificate nears its end.
  next_look_ = now + std::clamp<std::chrono::seconds>((first_end - wall) / 100, 1s, 60s);
  return absl::OkStatus();
}

bool AccessWatch::finish_renewal(TimePoint now) {
  const std::shared_ptr<Renewal> renewal = std::exchange(renewal_, nullptr);
  const absl::StatusOr<std::string> chain = renewal->result();
  if (chain.ok()) {
    scheduler_chain_ = *chain;
    shown_ = renewal->access();
  } else if (renewal_warnings_.allows(now)) {
    log_.warn("cannot renew the certificates of the connection to the scheduler at {}: {}. Trying again", address_,
              std::string(chain.status().message()));
  }
  return chain.ok();
}

// Logs a new certificate. It warns of an unusable access file or a near expiry, and repeats a warning once an hour.
void AccessWatch::report(TimePoint now, const absl::Status& file, const proto_access::Holder& holder) {
  const std::string end = proto_access::in_words(holder.expires);
  if (!serial_.empty() && serial_ != holder.serial)
    log_.info("now using {}, which expires at {}", holder.in_words(), end);
  serial_ = holder.serial;
  std::string warning;
  if (!file.ok() && !absl::IsUnauthenticated(file)) {
    warning = absl::StrCat(file.message(), ". Still using ", holder.in_words(), ", which is valid until ", end);
  } else if (holder.expires_soon(proto_access::wall_now())) {
    warning = absl::StrCat(holder.in_words(), " expires at ", end, ". Run `penstock access renew`, and ",
                           credentials_.is_renewable() ? "replace " + credentials_.path() : "restart this worker");
  }
  if (std::exchange(warning_, warning) != warning) warnings_.reset();
  if (!warning.empty() && warnings_.allows(now)) log_.warn("{}", warning);
}

}  // namespace penstock::proto_link
