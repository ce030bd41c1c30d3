// Reads and compares the shared secret of a cluster, the *token*. This part needs no gRPC, because the dashboard without
// a cluster uses it too.
#pragma once

#include <cstddef>
#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>

namespace penstock::proto_token {

inline constexpr const char* kEnvironment = "PENSTOCK_TOKEN";

// Returns the value of PENSTOCK_TOKEN, or an empty string.
inline std::string from_environment() {
  const char* token = std::getenv(kEnvironment);  // NOLINT(concurrency-mt-unsafe): nothing sets it
  return token == nullptr ? "" : token;
}

// Returns the value of an option if it is set, and otherwise that of the environment variable.
inline std::string given_or_from_environment(std::string given) {
  return given.empty() ? from_environment() : std::move(given);
}

// Takes the same time for all texts of the same length, so that measuring it does not reveal the secret.
inline bool equal(std::string_view shown, std::string_view secret) {
  if (secret.empty()) return shown.empty();
  std::size_t difference = shown.size() ^ secret.size();
  for (std::size_t i = 0; i < shown.size(); ++i) {
    difference |= static_cast<unsigned char>(shown[i] ^ secret[i % secret.size()]);
  }
  return difference == 0;
}

}  // namespace penstock::proto_token
