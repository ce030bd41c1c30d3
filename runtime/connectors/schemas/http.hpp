// Sends the requests of a Registry with libcurl. They are rare, so each has a connection of its own.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "penstock/schemas/registry.hpp"

namespace penstock::schemas {

// The checked arguments of a Registry, in the form that travels to workers.
struct RegistryAddress {
  // Throws Error for invalid arguments.
  static RegistryAddress of(const std::string& url, const RegistryOptions& options);

  std::string url;  // It has neither a login nor a final slash, so messages may show it.
  std::string user;
  std::string password;
  TlsClientOptions tls;
  std::int64_t timeout_ms = 0;
};

struct HttpAnswer {
  long status = 0;
  std::string body;
};

// Sends a GET, or a POST if there is a body. Returns an answer with any status, and throws Unavailable without one.
HttpAnswer send_request(const RegistryAddress& address, const std::string& path, const std::string& body);

// Returns a text as one part of a URL's path.
std::string path_part(std::string_view text);

}  // namespace penstock::schemas
