// Answers questions about the holder of a certificate without OpenSSL: whether it was revoked or expires soon, and how
// messages name it.
#include "proto/access/holder.hpp"

#include <algorithm>
#include <ctime>

namespace penstock::proto_access {

std::optional<Role> role_named(std::string_view name) {
  const auto* const found = std::ranges::find(kRoleNames, name);
  if (found == kRoleNames.end()) return std::nullopt;
  return static_cast<Role>(found - kRoleNames.begin());
}

bool Holder::is_named(const std::string& wanted) const {
  return name == wanted || std::ranges::find(other_names, wanted) != other_names.end();
}

bool is_revoked(const Holder& holder, const Revoked& revoked) {
  // The certificate is void if its name has been revoked more often than at the time of its issue.
  const auto has_ended = [&](const std::string& name) { return holder.generation < revoked.count(name); };
  return holder.has_certificate() && (has_ended(holder.name) || std::ranges::any_of(holder.other_names, has_ended));
}

std::string Holder::in_words() const {
  return "certificate \"" + name + "\" (" + name_of(role) + ", serial " + serial + ")";
}

bool Holder::expires_soon(WallTime now) const {
  constexpr std::chrono::seconds kNotice = std::chrono::days(30);
  return has_certificate() && expires - now <= std::min(kNotice, lifetime / 3);
}

std::string in_words(WallTime time) {
  const std::time_t seconds = time.time_since_epoch().count();
  std::tm parts{};
  std::array<char, 40> text{};
  if (gmtime_r(&seconds, &parts) == nullptr) return "an unknown time";
  return {text.data(), std::strftime(text.data(), text.size(), "%F %T UTC", &parts)};
}

}  // namespace penstock::proto_access
