// Logs browsers and programs in to the dashboard of a cluster with TLS. It exchanges the ticket of a login link for a
// cookie, and checks cookies and bearer tokens.
#include "scheduler/access/dashboard_login.hpp"

#include <utility>

#include "proto/link/token.hpp"
#include "scheduler/log.hpp"

namespace penstock::scheduler {

// The secret depends on the scheduler's key and on the authority, so a change of either ends all logins.
std::string DashboardLogin::cookie_secret() const {
  const auto own = watcher_.credentials().access();
  return own->key + own->authority;
}

std::optional<proto_access::Holder> DashboardLogin::owner_of(TicketKind kind, std::string_view ticket,
                                                             const std::string& secret) const {
  auto holder = read_ticket(kind, ticket, secret, proto_access::wall_now());
  if (holder && watcher_.credentials().has_revoked(*holder)) return std::nullopt;
  return holder;
}

// Returns the holder for a link that is valid and unused. With `uses_it_up`, the link then counts as used.
std::optional<proto_access::Holder> DashboardLogin::owner_of_link(std::string_view ticket, bool uses_it_up) {
  const detail::MutexLock lock(mutex_);
  auto holder = owner_of(TicketKind::kLink, ticket, link_secret_ + cookie_secret());
  std::string signature(ticket.substr(ticket.rfind('.') + 1));
  if (!holder || used_links_.contains(signature)) return std::nullopt;
  if (uses_it_up) used_links_.insert(std::move(signature));
  // The new secret invalidates all earlier links, so the forgotten ones cannot be used again.
  if (used_links_.size() >= kMaxUsedLinks) {
    used_links_.clear();
    link_secret_ = proto_random::token();
  }
  return holder;
}

std::string DashboardLogin::link_ticket(const proto_access::Holder& holder) const {
  const detail::MutexLock lock(mutex_);
  return make_ticket(TicketKind::kLink, holder, link_secret_ + cookie_secret(), proto_access::wall_now());
}

Login DashboardLogin::for_dashboard() {
  Login login;
  login.cookie_name = std::string(kCookiePrefix) + proto_random::letters(8);
  login.cookie_lifetime = kCookieLifetime;
  login.cookie_for = [this](std::string_view ticket) -> std::optional<std::string> {
    const auto holder = owner_of_link(ticket, true);
    if (!holder) return std::nullopt;
    log().info("dashboard: \"{}\" has logged in", holder->name);
    return make_ticket(TicketKind::kCookie, *holder, cookie_secret(), proto_access::wall_now());
  };
  login.accepts_cookie = [this](std::string_view value) {
    return owner_of(TicketKind::kCookie, value, cookie_secret()).has_value();
  };
  login.accepts_bearer = [this](std::string_view token, std::string_view path) {
    if (path == "/metrics" && !token.empty() && proto_token::equal(token, watcher_.metrics_token())) return true;
    // A program sends the same ticket with each request, so the check does not use it up.
    return owner_of_link(token, false).has_value();
  };
  return login;
}

}  // namespace penstock::scheduler
