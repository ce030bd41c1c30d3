#include "runtime/s3/signature.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"

namespace penstock::detail::s3 {
namespace {

// The parts of a URL, exactly as they are sent.
struct UrlParts {
  explicit UrlParts(const std::string& url) {
    const std::size_t host_at = url.find("//") + 2;
    const std::size_t path_at = url.find('/', host_at);
    const std::size_t query_at = std::min(url.find('?'), url.size());
    host = url.substr(host_at, path_at - host_at);
    path = url.substr(path_at, query_at - path_at);
    query = url.substr(std::min(query_at + 1, url.size()));
  }

  std::string host;  // It includes the port.
  std::string path;
  std::string query;
};

// Returns the headers that the signature covers, with their names and values in the form that it requires.
std::map<std::string, std::string> canonical_headers(const std::vector<std::string>& lines) {
  std::map<std::string, std::string> headers;
  for (const std::string& line : lines) {
    const std::size_t colon = line.find(':');
    std::string value = line.substr(colon + 1);
    absl::RemoveExtraAsciiWhitespace(&value);
    headers[absl::AsciiStrToLower(line.substr(0, colon))] = std::move(value);
  }
  // The proxies of Google and Cloudflare change this header before their storage checks the signature.
  headers.erase("accept-encoding");
  return headers;
}

}  // namespace

std::vector<std::string> signed_headers(const HttpRequest& request, absl::Time now) {
  std::vector<std::string> lines = request.headers;
  if (request.signer == nullptr || request.signer->key.empty()) return lines;
  const Credentials& signer = *request.signer;
  const UrlParts url(request.url);
  const std::string time = absl::FormatTime("%Y%m%dT%H%M%SZ", now, absl::UTCTimeZone());
  // The signature covers a file through its Content-MD5, which saves a second digest.
  const std::string payload = request.upload.file != nullptr ? "UNSIGNED-PAYLOAD" : sha256_hex(request.body);
  lines.insert(lines.end(), {"Host: " + url.host, "x-amz-date: " + time, "x-amz-content-sha256: " + payload});
  if (!signer.token.empty()) lines.push_back("x-amz-security-token: " + signer.token);

  std::string names;
  std::string headers;
  for (const auto& [name, value] : canonical_headers(lines)) {
    names.append(names.empty() ? "" : ";").append(name);
    headers.append(name).append(":").append(value).append("\n");
  }
  // All services but S3 encode the path a second time.
  const std::string path = request.service == "s3" ? url.path : percent_encoded(url.path, "/");
  const std::string canonical =
      request.method + '\n' + path + '\n' + url.query + '\n' + headers + '\n' + names + '\n' + payload;

  const std::string date = time.substr(0, time.find('T'));
  std::string key = "AWS4" + signer.secret;
  for (const std::string& part : {date, request.region, request.service, std::string("aws4_request")})
    key = hmac_sha256(key, part);
  const std::string scope = date + '/' + request.region + '/' + request.service + "/aws4_request";
  const std::string signature =
      hmac_sha256(key, "AWS4-HMAC-SHA256\n" + time + '\n' + scope + '\n' + sha256_hex(canonical));
  lines.push_back("Authorization: AWS4-HMAC-SHA256 Credential=" + signer.key + '/' + scope +
                  ", SignedHeaders=" + names + ", Signature=" + absl::BytesToHexString(signature));
  return lines;
}

}  // namespace penstock::detail::s3
