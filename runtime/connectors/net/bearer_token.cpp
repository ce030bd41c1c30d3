// Checks the token in a client's HTTP header Authorization, so that a source accepts only clients that know the secret.
#include "runtime/connectors/net/bearer_token.hpp"

#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <strings.h>

#include <algorithm>
#include <array>

#include "penstock/error.hpp"

namespace penstock::net {
namespace {

// Returns the token in the value of the header, or an empty text if the header has another scheme.
std::string_view bearer_token_in(std::string_view authorization) {
  constexpr std::string_view kScheme = "Bearer ";
  if (authorization.size() < kScheme.size() || strncasecmp(authorization.data(), kScheme.data(), kScheme.size()) != 0) {
    return {};
  }
  return authorization.substr(std::min(authorization.find_first_not_of(' ', kScheme.size()), authorization.size()));
}

using Digest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

bool make_digest(std::string_view text, Digest& digest) {
  return SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data()) != nullptr;
}

}  // namespace

void check_bearer_token(const char* call, std::string_view token) {
  if (std::all_of(token.begin(), token.end(), [](char c) { return c > ' ' && c <= '~'; })) return;
  throw Error(std::string(call) + "(): bearer_token must be printable ASCII, without spaces and line breaks");
}

// It compares the digests of the tokens, because these always have the same length.
bool is_authorized(std::string_view authorization, std::string_view token) {
  if (token.empty()) return true;
  Digest given;
  Digest expected;
  return make_digest(bearer_token_in(authorization), given) && make_digest(token, expected) &&
         CRYPTO_memcmp(given.data(), expected.data(), given.size()) == 0;
}

std::string challenge_for(std::string_view authorization) {
  const std::string challenge = "Bearer realm=\"penstock\"";
  return bearer_token_in(authorization).empty() ? challenge : challenge + ", error=\"invalid_token\"";
}

}  // namespace penstock::net
