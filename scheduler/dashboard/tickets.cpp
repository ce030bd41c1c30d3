// Makes and checks the signed tickets with which a browser logs in to the dashboard.
//
// A ticket has the form NAME.GENERATION.CERTIFICATE_END.TICKET_END.RANDOM[.OTHER_NAME...].SIGNATURE. The names and the
// signature are in base64, and the ends are seconds since 1970. The generation tells whether the certificate was
// revoked since. The signature is an HMAC of the parts before it, called the claims, and of the ticket's kind.
#include "scheduler/dashboard/tickets.hpp"

#include <openssl/hmac.h>

#include <array>
#include <cstdint>
#include <cstdlib>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "proto/access/token_text.hpp"
#include "proto/random.hpp"

namespace penstock::scheduler {
namespace {

constexpr std::size_t kFixedParts = 5;  // A ticket has this many parts before the holder's further names.

std::string signature_of(TicketKind kind, const std::string& claims, const std::string& secret) {
  std::vector<unsigned char> text(claims.begin(), claims.end());
  text.push_back(static_cast<unsigned char>(kind));
  std::array<unsigned char, EVP_MAX_MD_SIZE> sum{};
  unsigned size = 0;
  if (HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()), text.data(), text.size(), sum.data(), &size) ==
      nullptr) {
    std::abort();  // The signature fails only if there is no memory.
  }
  return absl::WebSafeBase64Escape(std::string(sum.begin(), sum.begin() + size));
}

}  // namespace

std::string make_ticket(TicketKind kind, const proto_access::Holder& holder, const std::string& secret,
                        proto_access::WallTime now) {
  const proto_access::WallTime end = now + (kind == TicketKind::kLink ? kLinkLifetime : kCookieLifetime);
  std::string claims = absl::StrCat(absl::WebSafeBase64Escape(holder.name), ".", holder.generation, ".",
                                    holder.expires.time_since_epoch().count(), ".", end.time_since_epoch().count(), ".",
                                    proto_random::letters(16));
  for (const std::string& name : holder.other_names) absl::StrAppend(&claims, ".", absl::WebSafeBase64Escape(name));
  return claims + "." + signature_of(kind, claims, secret);
}

std::string dashboard_key(const std::string& token) { return signature_of(TicketKind::kKey, "", token); }

std::optional<proto_access::Holder> read_ticket(TicketKind kind, std::string_view ticket, const std::string& secret,
                                                proto_access::WallTime now) {
  const std::size_t dot = ticket.rfind('.');
  const std::string claims(ticket.substr(0, dot));
  if (!proto_token::equal(ticket.substr(dot + 1), signature_of(kind, claims, secret))) return std::nullopt;
  const std::vector<std::string> parts = absl::StrSplit(claims, '.');
  proto_access::Holder holder;
  std::int64_t holder_end = 0;
  std::int64_t ticket_end = 0;
  if (parts.size() < kFixedParts || !absl::WebSafeBase64Unescape(parts[0], &holder.name) ||
      !absl::SimpleAtoi(parts[1], &holder.generation) || !absl::SimpleAtoi(parts[2], &holder_end) ||
      !absl::SimpleAtoi(parts[3], &ticket_end)) {
    return std::nullopt;
  }
  for (std::size_t i = kFixedParts; i < parts.size(); ++i) {
    if (!absl::WebSafeBase64Unescape(parts[i], &holder.other_names.emplace_back())) return std::nullopt;
  }
  holder.expires = proto_access::WallTime(std::chrono::seconds(holder_end));
  if (now > holder.expires || now.time_since_epoch().count() > ticket_end) return std::nullopt;
  return holder;
}

}  // namespace penstock::scheduler
