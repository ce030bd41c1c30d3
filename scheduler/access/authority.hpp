// In a cluster with TLS, each process proves its name and role with a certificate. This file makes these certificates,
// so that users need no other tool. AccessFolder (folder.hpp) calls it, and writes the results into access files. The
// keys have the type ECDSA P-256, which all browsers accept.
#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "proto/access/access_file.hpp"

namespace penstock::scheduler {

// Describes a certificate that an Authority should issue.
struct CertificateRequest {
  std::string name;
  proto_access::Role role = proto_access::Role::kClient;
  // This says how often the name has been revoked. Each revocation ends the certificates of one generation.
  std::uint32_t generation = 0;
  std::set<std::string> hosts = {};  // Clients of the dashboard check these host names and IP addresses.
  std::chrono::seconds lifetime = std::chrono::days(365);
  proto_access::WallTime now = proto_access::wall_now();
};

// A certificate authority, which signs the certificates of one cluster. Both members are in the PEM format, and the key
// must belong to the certificate.
struct Authority {
  std::string certificate;
  std::string key;

  // Makes an authority that is valid for ten years. With the key of an earlier authority, it replaces that one and
  // accepts its certificates.
  static absl::StatusOr<Authority> create(std::string key = "");
  // Returns whether create() has made this authority, and not another tool, such as that of a company.
  bool is_own() const;

  // Makes a key and its certificate, as the content of an access file. The caller must add the scheduler's address.
  absl::StatusOr<proto_access::Access> issue(const CertificateRequest& request) const;
};

// Returns the lifetime that was requested for a certificate, so that a renewal can keep it. The real lifetime is
// longer, because the certificate begins a little before it was issued.
std::chrono::seconds requested_lifetime(const proto_access::Holder& holder);

// Returns the names and addresses in a certificate.
std::set<std::string> hosts_in(const std::string& certificate);

}  // namespace penstock::scheduler
