// Reads and writes an *access file*, which has everything that a process needs to join a cluster with TLS.
//
//   {"address": "10.0.0.5:8786", "authority": "-----BEGIN...", "certificate": "-----BEGIN...", "key": "-----BEGIN..."}
//
// Instead of PEM, the last three fields may name a file, relative to the access file. The address is optional.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/access/holder.hpp"

namespace penstock::proto_access {

inline constexpr const char* kEnvironment = "PENSTOCK_ACCESS";
inline constexpr std::size_t kMaxFileBytes = 1 << 20;

// The content of an access file, with all parts as PEM.
struct Access {
  std::string address;  // host:port of the scheduler
  std::string authority;
  std::string certificate;  // the certificate with its chain
  std::string key;
  Holder holder = {};        // the holder of the certificate
  std::string warning = {};  // set if other users can read the file with the key
};

// Returns the value of PENSTOCK_ACCESS, or an empty string.
std::string path_from_environment();

// Returns an absolute path. For a folder, it is that of ROLE.json in it.
std::string file_at(const std::string& path, Role role);

// Reads a regular file of at most kMaxFileBytes. Returns NOT_FOUND if there is none. Errors do not repeat the path.
absl::StatusOr<std::string> read_small_file(const std::string& path);

// Returns a warning if other users can read this file with a secret, and otherwise an empty string.
std::string exposure_of(const std::string& path);

// Reads an access file. It checks that the parts belong together, but not the dates. No error repeats the key.
absl::StatusOr<Access> read_access(const std::string& path);
// Parses and checks the text of an access file, as read_access() does. `folder` has the files that the text names.
absl::StatusOr<Access> parse_access(std::string_view text, const std::string& folder = "");

// Returns the content of a file that names no other files.
std::string text_of(const Access& access);

}  // namespace penstock::proto_access
