#include "scheduler/access/dashboard_login.hpp"

#include <optional>
#include <string_view>
#include <utility>

#include "proto/link/token.hpp"
#include "scheduler/access/tickets.hpp"
#include "scheduler/log.hpp"

namespace penstock::scheduler {
namespace {

// So renewing the scheduler's certificate ends all logins.
std::string ticket_secret(const AccessKeeper& keeper) { return keeper.credentials().access()->key; }

std::optional<proto_access::Holder> owner_of(const AccessKeeper& keeper, TicketKind kind, std::string_view ticket) {
  auto holder = read_ticket(kind, ticket, ticket_secret(keeper), proto_access::wall_now());
  if (holder && keeper.credentials().has_revoked(*holder)) return std::nullopt;
  return holder;
}

}  // namespace

std::string link_ticket(const AccessKeeper& keeper, const proto_access::Holder& holder) {
  return make_ticket(TicketKind::kLink, holder, ticket_secret(keeper), proto_access::wall_now());
}

Login dashboard_login(const AccessKeeper& keeper, std::string cookie_name) {
  Login login;
  login.cookie_name = std::move(cookie_name);
  login.cookie_for = [&keeper](std::string_view ticket) -> std::optional<std::string> {
    const auto holder = owner_of(keeper, TicketKind::kLink, ticket);
    if (!holder) return std::nullopt;
    log().info("dashboard: \"{}\" has logged in", holder->name);
    return make_ticket(TicketKind::kCookie, *holder, ticket_secret(keeper), proto_access::wall_now());
  };
  login.accepts_cookie = [&keeper](std::string_view value) {
    return owner_of(keeper, TicketKind::kCookie, value).has_value();
  };
  login.accepts_bearer = [&keeper](std::string_view token, std::string_view path) {
    if (path == "/metrics" && !token.empty() && proto_token::equal(token, keeper.metrics_token())) return true;
    return owner_of(keeper, TicketKind::kLink, token).has_value();
  };
  return login;
}

}  // namespace penstock::scheduler
