// The keys that sign a request.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace penstock::detail::s3 {

struct Credentials {
  std::string key = {};  // It is empty for anonymous requests.
  std::string secret = {};
  std::string token = {};
  std::optional<std::int64_t> expires = {};  // This counts seconds since 1970.
  std::string source = {};                   // Messages show this text, such as "the profile 'work'".
  bool has_fixed_token = false;              // The token is in a variable, so nothing can renew it.
};

}  // namespace penstock::detail::s3
