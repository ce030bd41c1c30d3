// The shared secret of a cluster. Clients and workers send it with each call, and servers check it before they read a
// request.
#pragma once

#include <grpcpp/grpcpp.h>

#include <cstddef>
#include <cstdlib>
#include <string>
#include <string_view>

namespace penstock::proto_token {

inline constexpr const char* kMetadataKey = "penstock-token-bin";  // the suffix "-bin" lets gRPC accept any bytes
inline constexpr const char* kEnvironment = "PENSTOCK_TOKEN";

// Returns the value of PENSTOCK_TOKEN, or an empty string.
inline std::string from_environment() {
  const char* token = std::getenv(kEnvironment);
  return token == nullptr ? "" : token;
}

// Returns the value of an option if it is set, and otherwise that of the environment variable.
inline std::string given_or_from_environment(std::string given) { return given.empty() ? from_environment() : given; }

// Takes the same time for all texts of the same length, so that measuring it does not reveal the secret.
inline bool equal(std::string_view shown, std::string_view secret) {
  if (secret.empty()) return shown.empty();
  std::size_t difference = shown.size() ^ secret.size();
  for (std::size_t i = 0; i < shown.size(); ++i) {
    difference |= static_cast<unsigned char>(shown[i] ^ secret[i % secret.size()]);
  }
  return difference == 0;
}

// Adds the token to a call.
inline void show(grpc::ClientContext& context, const std::string& token) {
  if (!token.empty()) context.AddMetadata(kMetadataKey, token);
}

// Returns whether the call has this token. An empty token allows every call.
inline bool is_shown(const grpc::ServerContextBase& context, std::string_view token) {
  if (token.empty()) return true;
  const auto& metadata = context.client_metadata();
  const auto found = metadata.find(kMetadataKey);
  return found != metadata.end() && equal({found->second.data(), found->second.size()}, token);
}

}  // namespace penstock::proto_token
