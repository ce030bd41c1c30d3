// Keeps passwords and tokens out of the errors and log lines of the connectors.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "penstock/error.hpp"

namespace penstock::connectors {

// Throws Error if the address is a URL with a login or a query, because messages show addresses. `subject`, such as
// "to_tcp(): host", begins the error.
inline void check_has_no_login(const std::string& subject, std::string_view address) {
  if (address.find_first_of("@?") == std::string_view::npos) return;
  throw Error(subject + " must not contain '@' or '?'; remove the user name, the password and the query");
}

// Replaces each occurrence of the secret in a text that another program or library wrote. A very short secret
// stays, because it would match ordinary words and numbers, and the masks would reveal it.
inline std::string without_secret(std::string text, std::string_view secret) {
  constexpr std::string_view kMask = "***";
  constexpr std::size_t kShortestSecret = 6;
  if (secret.size() < kShortestSecret) return text;
  for (auto at = text.find(secret); at != std::string::npos; at = text.find(secret, at + kMask.size())) {
    text.replace(at, secret.size(), kMask);
  }
  return text;
}

}  // namespace penstock::connectors
