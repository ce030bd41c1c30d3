// Lets the holders of certificates into the dashboard, and Prometheus into /metrics.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "penstock/detail/mutex.hpp"
#include "proto/random.hpp"
#include "scheduler/access/keeper.hpp"
#include "scheduler/access/tickets.hpp"
#include "scheduler/dashboard/login.hpp"

namespace penstock::scheduler {

// Thread-safe.
class DashboardLogin {
 public:
  // After this many logins, it forgets them and ends all links that are still unused.
  static constexpr std::size_t kMaxUsedLinks = 10'000;

  // The keeper must outlive this object.
  explicit DashboardLogin(const AccessKeeper& keeper) : keeper_(keeper) {}

  // Returns the ticket for a login link, which works once. Until then it is a bearer token as well.
  std::string link_ticket(const proto_access::Holder& holder) const;
  // This object must outlive the result.
  Login for_dashboard();

 private:
  std::string cookie_secret() const;
  std::optional<proto_access::Holder> owner_of(TicketKind kind, std::string_view ticket,
                                               const std::string& secret) const;
  std::optional<proto_access::Holder> owner_of_link(std::string_view ticket, bool uses_it_up);

  const AccessKeeper& keeper_;
  mutable detail::Mutex mutex_;
  // Only this process knows which links are used. So no link survives a restart, although cookies do.
  std::string link_secret_ PENSTOCK_GUARDED_BY(mutex_) = proto_random::token();
  std::set<std::string> used_links_ PENSTOCK_GUARDED_BY(mutex_);  // their signatures
};

}  // namespace penstock::scheduler
