#include "runtime/s3/store.hpp"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "runtime/s3/service.hpp"

namespace penstock::detail::s3 {

std::optional<ObjectInfo> Store::head(const std::string& path, const std::stop_token& stop) {
  // Without s3:ListBucket, AWS denies the request for a missing object.
  const Call call{
      .action = "look up", .permission = "s3:GetObject and s3:ListBucket", .path = path, .request = {.method = "HEAD"}};
  std::optional<ObjectInfo> result;
  perform(call, stop, [&](const Answer& answer) {
    if (answer.status == 404) return !answer.header("x-amz-request-id").empty() || answer.code() == "NoSuchKey";
    if (answer.has_failed()) return false;
    ObjectInfo info{.path = path, .etag = answer.etag(), .mark = answer.header(kMarkHeader)};
    if (!absl::SimpleAtoi(answer.header("content-length"), &info.size)) refuse_answer("has no Content-Length");
    info.modified = std::max<std::int64_t>(0, curl_getdate(answer.header("last-modified").c_str(), nullptr));
    result = std::move(info);
    return true;
  });
  return result;
}

bool Store::read(const std::string& path, const std::string& etag, std::uint64_t offset, std::span<char> buffer,
                 const std::stop_token& stop) {
  const std::string range = std::to_string(offset) + "-" + std::to_string(offset + buffer.size() - 1);
  Call call{.action = "read", .permission = "s3:GetObject", .path = path};
  call.request = {.headers = {"If-Match: \"" + etag + "\"", "Range: bytes=" + range}, .into = buffer};
  bool is_same = false;
  perform(call, stop, [&](const Answer& answer) {
    if (answer.status == 416) {
      // A server may check the range before the ETag.
      const auto present = head(path, stop);
      return !present || present->etag != etag;
    }
    if (answer.has_failed()) return answer.status == 412 || answer.code() == "NoSuchKey";
    if (answer.etag() != etag) {
      // The maintenance page of a proxy may have an ETag too.
      if (answer.status == 200 && answer.header("x-amz-request-id").empty()) refuse_answer("is not the object");
      return true;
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
