// The shared secret of a cluster. Clients and workers send it with each call, and servers check it before they read a
// request.
#pragma once

#include <grpcpp/grpcpp.h>

#include <string>
#include <string_view>

#include "proto/access/token_text.hpp"

namespace penstock::proto_token {

inline constexpr const char* kMetadataKey = "penstock-token-bin";  // the suffix "-bin" lets gRPC accept any bytes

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
