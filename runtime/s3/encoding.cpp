#include "runtime/s3/encoding.hpp"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <charconv>
#include <memory>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/time/time.h"

namespace penstock::detail::s3 {
namespace {

void require_digest(bool has_worked) {
  if (!has_worked) throw Error("S3 needs MD5 and SHA-256, but OpenSSL refuses one of them. Check its configuration");
}

// Computes one digest with libcrypto.
class Digest {
 public:
  explicit Digest(const EVP_MD* kind) { require_digest(context_ && EVP_DigestInit(context_.get(), kind) == 1); }
  void add(std::string_view bytes) {
    require_digest(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1);
  }
  std::string finish() {
    unsigned char bytes[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    require_digest(EVP_DigestFinal(context_.get(), bytes, &size) == 1);
    return {bytes, bytes + size};
  }

 private:
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

}  // namespace

std::string percent_encoded(std::string_view text, std::string_view kept) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string result;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || c == '-' || c == '.' || c == '_' || c == '~' || kept.find(c) != kept.npos) {
      result += c;
    } else {
      result += {'%', kDigits[byte / 16], kDigits[byte % 16]};
    }
  }
  return result;
}

std::string percent_decoded(std::string_view text) {
  std::string result;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char* digits = text.data() + i + 1;
    unsigned byte = 0;
    if (text[i] == '%' && i + 2 < text.size() && std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
      result += static_cast<char>(byte);
      i += 2;
    } else {
      result += text[i] == '+' ? ' ' : text[i];
    }
  }
  return result;
}

std::string query_text(const Query& query) {
  std::string text;
  for (const auto& [name, value] : query) text += (text.empty() ? "" : "&") + name + "=" + percent_encoded(value);
  return text;
}

std::string unquoted_etag(std::string_view etag) {
  if (etag.starts_with("W/\"")) etag.remove_prefix(2);  // Some proxies mark each ETag as weak.
  if (etag.size() >= 2 && etag.front() == '"' && etag.back() == '"') etag = etag.substr(1, etag.size() - 2);
  return std::string(etag);
}

std::optional<std::int64_t> iso_seconds(std::string_view time) {
  absl::Time parsed;
  if (!absl::ParseTime(absl::RFC3339_full, std::string(time), &parsed, nullptr)) return std::nullopt;
  return absl::ToUnixSeconds(parsed);
}

std::string_view FileRange::read(std::uint64_t position, std::span<char> buffer) const {
  buffer = buffer.first(std::min<std::uint64_t>(buffer.size(), size - position));
  const std::string_view bytes = file->read_at(offset + position, buffer);
  if (bytes.size() < buffer.size()) throw DiskError("read", file->path(), ENODATA);
  return bytes;
}

std::string sha256_hex(std::string_view bytes) {
  Digest digest(EVP_sha256());
  digest.add(bytes);
  return absl::BytesToHexString(digest.finish());
}

std::string hmac_sha256(std::string_view key, std::string_view bytes) {
  unsigned char code[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  require_digest(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                      reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), code, &size) != nullptr);
  return {code, code + size};
}

std::string content_md5(const FileRange& range, const std::stop_token& stop) {
  Digest digest(EVP_md5());
  std::vector<char> buffer(64 << 10);
  for (std::uint64_t position = 0; position < range.size && !stop.stop_requested(); position += buffer.size()) {
    digest.add(range.read(position, buffer));
  }
  return absl::Base64Escape(digest.finish());
}

}  // namespace penstock::detail::s3
