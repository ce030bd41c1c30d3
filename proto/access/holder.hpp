// In a cluster with TLS, each process has a certificate with a name and a role, such as "alice" and client. The role
// decides what the process may do, and an administrator can revoke the name. Holder has these facts as plain values, so
// that servers can check them without OpenSSL. certificate.hpp reads them from a *chain*, which is a certificate
// together with those of its issuers.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace penstock::proto_access {

using WallTime = std::chrono::sys_seconds;

inline WallTime wall_now() { return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()); }

enum class Role : std::uint8_t { kClient, kWorker, kAdmin, kScheduler };

// The names are in the order of Role. A certificate has its role in the subject, as "OU=penstock-worker".
inline constexpr std::array<std::string_view, 4> kRoleNames{"client", "worker", "admin", "scheduler"};
inline constexpr std::string_view kRolePrefix = "penstock-";

inline std::string name_of(Role role) { return std::string(kRoleNames.at(static_cast<std::size_t>(role))); }
std::optional<Role> role_named(std::string_view name);

// The facts that a certificate and its chain state about a peer. The default is an admin without a certificate.
struct Holder {
  std::string name;  // the last common name; empty: a peer without a certificate
  Role role = Role::kAdmin;
  // How often the name had been revoked when the certificate was issued. Each revocation ends one generation.
  std::uint32_t generation = 0;
  std::string serial = {};                    // in hexadecimal
  WallTime begins = WallTime::min();          // the last beginning in its chain
  WallTime expires = WallTime::max();         // the first end in its chain
  std::chrono::seconds lifetime{0};           // the lifetime of its own certificate
  std::vector<std::string> other_names = {};  // earlier common names, such as "Users" from a directory

  bool is_named(const std::string& wanted) const;
  bool has_certificate() const { return !name.empty(); }
  // Returns `certificate "alice" (client, serial 1A2B3C4D)`.
  std::string in_words() const;
  // Returns whether it is time to renew: 30 days before the end, or in the last third of a shorter life.
  bool expires_soon(WallTime now) const;
};

// The revoked names. The set has a name once for each time that it was revoked. For example, after one revocation of
// "alice", her certificates of generation 0 are refused, and a new one of generation 1 is accepted.
using Revoked = std::multiset<std::string>;

// Whether any of the holder's names was revoked after the certificate was issued.
bool is_revoked(const Holder& holder, const Revoked& revoked);

// Returns "2026-03-01 12:00:00 UTC".
std::string in_words(WallTime time);

}  // namespace penstock::proto_access
