// A ticket proves to the dashboard that a browser acts for the owner, or for the holder of a certificate or the token.
// It is a text with the holder's name and an expiry, which DashboardLogin puts into a login link or a cookie. Each
// ticket is signed with a secret of the scheduler, so the scheduler need not store it.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "proto/access/holder.hpp"

namespace penstock::scheduler {

// A link stays in the history of a browser. So it is valid only briefly, and the browser exchanges it for a cookie.
enum class TicketKind : char { kLink = 'l', kCookie = 'c', kKey = 'k' };

inline constexpr std::chrono::seconds kLinkLifetime = std::chrono::minutes(5);
inline constexpr std::chrono::seconds kCookieLifetime = std::chrono::hours(12);

// Returns a ticket that differs from all others, and expires no later than the holder's certificate. It needs no
// escapes in a URL or a cookie.
std::string make_ticket(TicketKind kind, const proto_access::Holder& holder, const std::string& secret,
                        proto_access::WallTime now);

// Returns a text that opens the dashboard like the cluster's token, but cannot submit tasks. The program `penstock` sends
// it instead of the token, because the dashboard of another user may have taken the port.
std::string dashboard_key(const std::string& token);

// Returns the names, the generation and the expiry of the holder, or nothing if the ticket is not valid.
std::optional<proto_access::Holder> read_ticket(TicketKind kind, std::string_view ticket, const std::string& secret,
                                                proto_access::WallTime now);

}  // namespace penstock::scheduler
