// A certificate authority. It issues certificates with keys of the type ECDSA P-256, which all browsers accept.
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "proto/access/access_file.hpp"

namespace penstock::scheduler {

struct CertificateOrder {
  std::string name;
  proto_access::Role role = proto_access::Role::kClient;
  std::uint32_t generation = 0;
  std::set<std::string> hosts = {};  // names and IP addresses, for clients of the dashboard
  std::chrono::seconds lifetime = std::chrono::days(365);
  proto_access::WallTime now = proto_access::wall_now();
};

// Both members are PEM.
struct Authority {
  std::string certificate;
  std::string key;

  // Makes a certificate for ten years. With the same key, it replaces the earlier one, and accepts what that has issued.
  static absl::StatusOr<Authority> create(std::string key = "");
  // Returns whether create() has made it.
  bool is_own() const;

  // Makes a key and its certificate. The result has no address.
  absl::StatusOr<proto_access::Access> issue(const CertificateOrder& order) const;
};

// Returns the lifetime in the order for this certificate, which began a little before it was issued.
std::chrono::seconds ordered_lifetime(const proto_access::Holder& holder);

// Returns the names and addresses in a certificate.
std::set<std::string> hosts_in(const std::string& certificate);

}  // namespace penstock::scheduler
