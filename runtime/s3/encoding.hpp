// Converts the texts of S3's protocol: percent codes, ETags, times and digests.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "runtime/files/disk_file.hpp"

namespace penstock::detail::s3 {

// The parameters are sorted, as a signature requires it.
using Query = std::map<std::string, std::string>;

// Encodes all bytes as a signature requires it, except those in `kept`.
std::string percent_encoded(std::string_view text, std::string_view kept = "");
// Also turns a plus into a space, since listings encode it so.
std::string percent_decoded(std::string_view text);
std::string query_text(const Query& query);

std::string unquoted_etag(std::string_view etag);
// Returns the seconds since 1970 for a time such as 2024-05-01T12:00:00.000Z.
std::optional<std::int64_t> iso_seconds(std::string_view time);

// A range of a local file.
struct FileRange {
  const DiskFile* file = nullptr;
  std::uint64_t offset = 0;
  std::uint64_t size = 0;

  // Reads the bytes from this position in the range, and throws DiskError if the file has become too short.
  std::string_view read(std::uint64_t position, std::span<char> buffer) const;
};

std::string sha256_hex(std::string_view bytes);
// Returns the 32 bytes of the code.
std::string hmac_sha256(std::string_view key, std::string_view bytes);
// Returns the value of the header Content-MD5. The result is meaningless after a stop request.
std::string content_md5(const FileRange& range, const std::stop_token& stop);

}  // namespace penstock::detail::s3
