#include "runtime/s3/answer.hpp"

#include <algorithm>
#include <new>
#include <sstream>

#include "penstock/detail/utf8.hpp"
#include "runtime/s3/settings.hpp"

namespace penstock::detail::s3 {
namespace {

constexpr std::size_t kMostQuotedBytes = 500;
constexpr std::size_t kSecretPieceBytes = 8;

bool is_among(std::string_view code, std::initializer_list<std::string_view> codes) {
  return std::ranges::find(codes, code) != codes.end();
}

// Compares pieces, because a server may echo a secret in shortened or encoded form.
bool reveals(std::string_view word, std::string_view secret) {
  const std::size_t size = std::min(secret.size(), kSecretPieceBytes);
  for (std::size_t i = 0; size != 0 && i + size <= word.size(); ++i) {
    if (secret.find(word.substr(i, size)) != secret.npos) return true;
  }
  return false;
}

}  // namespace

Answer::Answer(HttpResponse response) : HttpResponse(std::move(response)) {
  // These options preserve keys that consist of spaces or contain carriage returns.
  constexpr unsigned kOptions = pugi::parse_cdata | pugi::parse_escapes | pugi::parse_ws_pcdata_single;
  if (body.empty()) return;
  const pugi::xml_parse_result parsed = document_.load_buffer(body.data(), body.size(), kOptions, pugi::encoding_utf8);
  if (parsed.status == pugi::status_out_of_memory) throw std::bad_alloc();
  if (!parsed) document_.reset();
}

pugi::xml_node Answer::error() const {
  // STS wraps its errors in another element, and a completion may do so too.
  const pugi::xml_node root = document_.child("Error");
  return root ? root : document_.document_element().child("Error");
}

pugi::xml_node Answer::result(const char* name) const {
  if (!document_.child(name)) refuse_answer(std::string("is no complete ") + name);
  return document_.child(name);
}

std::string Answer::etag() const {
  std::string text = unquoted_etag(header("etag"));
  if (text.empty()) refuse_answer("has no ETag");
  return text;
}

std::string Answer::expected_region() const {
  if (status != 301 && status != 307 && status != 400) return "";
  std::string region = header("x-amz-bucket-region");
  if (region.empty()) region = error().child_value("Region");
  return is_label(region) ? region : "";
}

bool Answer::is_expired_token() const {
  return is_among(code(), {"ExpiredToken", "ExpiredTokenException", "TokenRefreshRequired"});
}

bool Answer::refuses_credentials() const {
  return is_expired_token() ||
         is_among(code(), {"InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "InvalidTokenId"});
}

bool Answer::may_pass() const {
  if (status == 408 || status == 429 || (status >= 500 && status != 501) || is_expired_token()) return true;
  return is_among(code(), {"InternalError", "ServiceUnavailable", "SlowDown", "Throttling", "ThrottlingException",
                           "KMS.ThrottlingException", "RequestLimitExceeded", "RequestTimeout", "OperationAborted",
                           "ConditionalRequestConflict", "IncompleteBody", "BadDigest", "XAmzContentSHA256Mismatch",
                           "IDPCommunicationError", "InvalidIdentityToken"});
}

std::string Answer::summary(const std::vector<std::string>& secrets) const {
  const std::string message = error().child_value("Message");
  std::istringstream words((code() + (message.empty() ? "" : ": " + message)).substr(0, kMostQuotedBytes));
  std::string text = "HTTP " + std::to_string(status);
  for (std::string word; words >> word;) {
    const bool hides = std::ranges::any_of(secrets, [&](const std::string& secret) { return reveals(word, secret); });
    text += " " + (hides ? "***" : printable(word));
  }
  return text;
}

std::string Answer::explanation(const Credentials& credentials, const std::string& region,
                                const char* permission) const {
  const std::string name = code();
  const std::string from = " from " + credentials.source;
  const auto say = [&](const std::string& cause, const std::string& remedy) {
    return cause + " (" + summary({credentials.key, credentials.secret, credentials.token}) + ")" +
           (remedy.empty() ? "" : ". " + remedy);
  };
  if (is_expired_token()) return say("the session token" + from + " has expired", "Renew it");
  if (may_pass()) return say("the server cannot serve the request now", "");
  if (const std::string expected = expected_region(); !expected.empty() && expected != region) {
    return say("the bucket is not in the region " + region, "Set AWS_REGION=" + expected + ", or set no region");
  }
  if (status / 100 == 3 || is_among(name, {"AuthorizationHeaderMalformed", "IllegalLocationConstraintException"})) {
    return say("the bucket may not be in the region " + region, "Check AWS_REGION and AWS_ENDPOINT_URL");
  }
  if (name == "InvalidAccessKeyId") {
    return say("the server does not know the access key" + from,
               "Check the key, its session token and AWS_ENDPOINT_URL");
  }
  if (name == "SignatureDoesNotMatch") {
    return say("the secret key" + from + " is wrong", "Correct it, or check whether a proxy changes the requests");
  }
  if (is_among(name, {"InvalidToken", "InvalidTokenId"})) {
    return say("the session token" + from + " is invalid", "Use the token that belongs to the access key");
  }
  if (name == "RequestTimeTooSkewed")
    return say("the clocks of this machine and the server differ", "Synchronize them");
  if (is_among(name, {"NoSuchBucket", "InvalidBucketName"})) {
    return say("the bucket does not exist", "Create it, or check its name and AWS_ENDPOINT_URL");
  }
  if (name == "InvalidObjectState") return say("the object is archived", "Restore it, or exclude it from the pattern");
  if (status == 401 || status == 403 || name == "AccessDenied") {
    if (credentials.key.empty())
      return say("anonymous access is denied", "Unset PENSTOCK_S3_CREDENTIALS, and provide keys");
    return say("access is denied to the credentials" + from, std::string("Grant them the permission ") + permission);
  }
  return say("the server has refused the request", name.empty() ? "Check that AWS_ENDPOINT_URL leads to S3" : "");
}

void refuse_answer(const std::string& flaw) {
  throw Unavailable("the server's answer " + flaw + ". Check that AWS_ENDPOINT_URL leads to S3");
}

}  // namespace penstock::detail::s3
