// A scheduler with TLS keeps the certificates and keys of its cluster in an access folder. Each client or worker gets
// one access file from it, with the scheduler's address, a certificate and a key. A Holder is the name, role and
// lifetime in such a certificate. The scheduler and the commands `penstock access` use the folder through this file.
//
// The access folder of a scheduler:
//
//   scheduler.json       the only file that the scheduler needs
//   NAME.json            access files for clients, workers and admins
//   authority.pem, .key  for issuing them
//   revoked.txt          how often each name was revoked
//   metrics.token        for Prometheus
//
// Each file is replaced in one step, so that running processes can read it at any time. Changes lock the folder.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/access/access_file.hpp"
#include "scheduler/access/authority.hpp"

namespace penstock::scheduler {

// Reads and changes the files of an access folder. It stores only the path, so each call sees the present files, and
// several processes can use the same folder.
class AccessFolder {
 public:
  explicit AccessFolder(std::string path) : path_(std::move(path)) {}

  const std::string& path() const { return path_; }
  std::string file_of(const std::string& name) const { return path_ + "/" + name + ".json"; }

  // Creates the folder and its files if it has no scheduler.json, and returns true. Otherwise it returns false. If such
  // an existing folder has the authority's key, the function updates the address in the files, and adds `hosts` to the
  // scheduler's certificate.
  absl::StatusOr<bool> prepare(const std::string& address, std::set<std::string> hosts) const;

  // Writes a new access file. Fails if the name is invalid or has a file already.
  absl::StatusOr<proto_access::Holder> add(CertificateRequest request) const;
  // Revokes the certificates of a name, and deletes its file if add() can make a new one. A name without a file is
  // probably misspelt, so that fails without `even_if_unknown`.
  absl::Status revoke(const std::string& name, bool even_if_unknown = false) const;
  // Gives new keys and certificates to one name, or to all if it is empty. The old ones stay valid until they expire.
  // Without a lifetime, each keeps its own.
  absl::StatusOr<std::vector<proto_access::Holder>> renew(const std::string& name,
                                                          std::optional<std::chrono::seconds> lifetime) const;

  // Returns the content of each access file, by its path.
  std::map<std::string, absl::StatusOr<proto_access::Access>> files() const;
  // Returns whether the folder has the authority's key, without which it cannot make certificates.
  bool can_issue() const;
  bool has_file_for(const std::string& name) const;
  // Returns a warning for each key that other users can read.
  std::vector<std::string> exposed_keys() const;
  absl::StatusOr<proto_access::Revoked> revoked() const;
  // Returns whether revoked.txt is missing, although this folder was created with it.
  bool has_lost_revocations() const;
  // Returns the token for Prometheus, or an empty string if there is none.
  std::string metrics_token() const;

 private:
  absl::Status create(const std::string& address, std::set<std::string> hosts) const;
  absl::Status update(const std::string& address, std::set<std::string> hosts) const;
  absl::StatusOr<Authority> authority() const;
  absl::StatusOr<proto_access::Holder> issue(const Authority& authority, const CertificateRequest& request,
                                             const std::string& address, const std::string& file) const;

  std::string path_;
};

// Returns the address for access files: `advertised` with the port added, or else one at which other machines reach a
// scheduler that listens on `listened`.
absl::StatusOr<std::string> address_for_files(const std::string& advertised, const std::string& listened,
                                              unsigned port);

// Returns the host of "host:port", without the brackets of IPv6.
std::string host_of(const std::string& address);

}  // namespace penstock::scheduler
