#include "runtime/s3/store.hpp"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "runtime/s3/service.hpp"

namespace penstock::detail::s3 {
namespace {

// Returns the size of the whole object according to this answer. Returns nothing if the answer does not tell it, or is
// known to be decompressed.
std::optional<std::uint64_t> stored_size(const Answer& answer) {
  if (answer.header("x-goog-stored-content-encoding") == "gzip" && answer.header("content-encoding") != "gzip")
    return std::nullopt;
  const std::string range = answer.header("content-range");
  const std::string text = range.empty() ? answer.header("content-length") : range.substr(range.find('/') + 1);
  if (std::uint64_t size = 0; absl::SimpleAtoi(text, &size)) return size;
  // The length of a body in chunks is known only if all of it has arrived.
  if (text.empty() && answer.filled > 0 && !answer.has_more) return answer.filled;
  return std::nullopt;
}

// Works like perform(), but asks once more if a successful answer is not about the stored bytes. Google and Cloudflare
// decompress an object with "Content-Encoding: gzip" unless the request accepts gzip. The first request does not accept
// it, because Cloudflare and proxies would then compress other objects.
void perform_for_stored_bytes(Call call, const std::stop_token& stop,
                              absl::FunctionRef<bool(const Answer&)> is_as_stored, Acceptor accept) {
  bool is_changed = false;
  perform(call, stop, [&](const Answer& answer) {
    is_changed = !answer.has_failed() && !is_as_stored(answer);
    return is_changed || accept(answer);
  });
  if (!is_changed) return;
  call.request.headers.emplace_back("Accept-Encoding: gzip");
  perform(call, stop, accept);
}

}  // namespace

std::optional<ObjectInfo> Store::head(const std::string& path, const std::stop_token& stop) {
  // Without s3:ListBucket, AWS denies the request for a missing object.
  const Call call{
      .action = "look up", .permission = "s3:GetObject and s3:ListBucket", .path = path, .request = {.method = "HEAD"}};
  const auto has_size = [](const Answer& answer) { return stored_size(answer).has_value(); };
  std::optional<ObjectInfo> result;
  perform_for_stored_bytes(call, stop, has_size, [&](const Answer& answer) {
    if (answer.status == 404) return !answer.header("x-amz-request-id").empty() || answer.code() == "NoSuchKey";
    if (answer.has_failed()) return false;
    ObjectInfo info{.path = path, .etag = answer.etag(), .mark = answer.header(kMarkHeader)};
    const std::optional<std::uint64_t> size = stored_size(answer);
    if (!size) refuse_answer("has no Content-Length");
    info.size = *size;
    info.modified = std::max<std::int64_t>(0, curl_getdate(answer.header("last-modified").c_str(), nullptr));
    result = std::move(info);
    return true;
  });
  return result;
}

bool Store::read(const ObjectInfo& object, std::uint64_t offset, std::span<char> buffer, const std::stop_token& stop) {
  const std::string range = std::to_string(offset) + "-" + std::to_string(offset + buffer.size() - 1);
  Call call{.action = "read", .permission = "s3:GetObject", .path = object.path};
  call.request = {.headers = {"If-Match: \"" + object.etag + "\"", "Range: bytes=" + range}, .into = buffer};
  const auto is_as_stored = [&](const Answer& answer) { return stored_size(answer) == object.size; };
  bool is_same = false;
  perform_for_stored_bytes(call, stop, is_as_stored, [&](const Answer& answer) {
    if (answer.status == 416) {
      // A server may check the range before the ETag.
      const auto present = head(object.path, stop);
      return !present || present->etag != object.etag;
    }
    if (answer.has_failed()) return answer.status == 412 || answer.code() == "NoSuchKey";
    if (answer.etag() != object.etag) {
      // The maintenance page of a proxy may have an ETag too.
      if (answer.status == 200 && answer.header("x-amz-request-id").empty()) refuse_answer("is not the object");
      return true;
    }
    if (!is_as_stored(answer)) {
      throw Error("the object has " + std::to_string(object.size) +
                  " bytes, but the server's answer is for another or an unknown length. Store the object without a "
                  "Content-Encoding, or check whether a proxy changes it or ignores the header Range");
    }
    const std::string sent = answer.header("content-range");
    const bool is_whole = answer.status == 200 && sent.empty();
    if (is_whole ? offset != 0 : !sent.starts_with("bytes " + range + "/")) {
      throw Error("the server has not sent the range " + range +
                  ". Check whether it or a proxy ignores the header Range");
    }
    if (answer.filled != buffer.size() || (answer.has_more && !is_whole)) refuse_answer("has a wrong length");
    is_same = true;
    return true;
  });
  return is_same;
}

void Store::remove(const std::string& path, const std::stop_token& stop) {
  const Call call{.action = "remove", .permission = "s3:DeleteObject", .path = path, .request = {.method = "DELETE"}};
  perform(call, stop, [](const Answer& answer) { return !answer.has_failed() || answer.code() == "NoSuchKey"; });
}

}  // namespace penstock::detail::s3

penstock::detail::ObjectStore* penstock::detail::penstock_object_store() {
  static auto* const store = new s3::Store;
  return store;
}
