// With TLS, only the holders of a certificate may see the dashboard, but their browsers do not have that certificate.
// So `penstock dashboard` asks the scheduler for a login link, which contains a signed ticket (tickets.hpp). The
// browser exchanges it for a cookie. Prometheus reads /metrics with a fixed token from the access folder instead.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "penstock/detail/mutex.hpp"
#include "proto/random.hpp"
#include "scheduler/access/folder_watcher.hpp"
#include "scheduler/access/tickets.hpp"
#include "scheduler/dashboard/login.hpp"

namespace penstock::scheduler {

// Issues the tickets of login links, and exchanges each of them once for a cookie. It stores only the links that were
// used, because each ticket carries its own signature. It is thread-safe.
class DashboardLogin {
 public:
  // After this many logins, the object forgets the used links, and invalidates all links that are still unused.
  static constexpr std::size_t kMaxUsedLinks = 10'000;

  // The watcher must outlive this object.
  explicit DashboardLogin(const AccessFolderWatcher& watcher) : watcher_(watcher) {}

  // Returns the ticket for a login link, which works once. Until it is used up, a program can also send it as a bearer
  // token in the header Authorization.
  std::string link_ticket(const proto_access::Holder& holder) const;
  // Returns the functions with which the dashboard checks logins. This object must outlive them.
  Login for_dashboard();

 private:
  std::string cookie_secret() const;
  // Returns the holder of the certificate for which a ticket was made, or nothing if it is invalid or revoked.
  std::optional<proto_access::Holder> owner_of(TicketKind kind, std::string_view ticket,
                                               const std::string& secret) const;
  std::optional<proto_access::Holder> owner_of_link(std::string_view ticket, bool uses_it_up);

  const AccessFolderWatcher& watcher_;
  mutable detail::Mutex mutex_;
  // Only this process knows which links are used. So no link survives a restart, although cookies do.
  std::string link_secret_ PENSTOCK_GUARDED_BY(mutex_) = proto_random::token();
  // It has the signature of each link that was used.
  std::set<std::string> used_links_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::scheduler
