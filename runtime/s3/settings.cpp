#include "runtime/s3/settings.hpp"

#include <curl/curl.h>

#include <algorithm>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "runtime/files/object_store.hpp"
#include "runtime/s3/encoding.hpp"
#include "runtime/s3/profiles.hpp"

namespace penstock::detail::s3 {
namespace {

bool is_switched_on(const Profile& profile, const std::string& key) {
  return absl::EqualsIgnoreCase(profile.get("AWS_" + absl::AsciiStrToUpper(key), key), "true");
}

Endpoint own_endpoint(const Profiles& profiles, const std::string& service) {
  const Profile& profile = profiles.chosen();
  if (is_switched_on(profile, "ignore_configured_endpoint_urls")) return {};
  const std::string general = "AWS_ENDPOINT_URL";
  for (const std::string& name : {general + "_" + absl::AsciiStrToUpper(service), general}) {
    if (!variable(name).empty()) return {variable(name), name};
  }
  std::string url;
  const std::string services = profile.get("services");
  if (!services.empty()) url = profiles.section("services", services).get(service + ".endpoint_url");
  if (url.empty()) url = profile.get("endpoint_url");
  return url.empty() ? Endpoint() : Endpoint(url, "endpoint_url of the profile '" + profile.name + "'");
}

}  // namespace

ObjectName::ObjectName(std::string_view path) {
  if (is_object_path(path)) {
    path.remove_prefix(kObjectScheme.size());
    bucket = path.substr(0, path.find('/'));
    key = path.substr(std::min(path.size(), bucket.size() + 1));
  }
}

Endpoint::Endpoint(const std::string& url, const std::string& setting) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), curl_url_cleanup);
  const bool is_valid = curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) == CURLUE_OK;
  const auto part = [&](CURLUPart which) {
    char* text = nullptr;
    curl_url_get(parsed.get(), which, &text, CURLU_NO_DEFAULT_PORT);
    const std::unique_ptr<char, decltype(&curl_free)> owner(text, curl_free);
    return std::string(text == nullptr ? "" : text);
  };
  scheme = part(CURLUPART_SCHEME);
  if (!is_valid || (scheme != "http" && scheme != "https") || url.find('@') < url.find('?')) {
    throw Error(setting + " must be a URL such as https://host or http://host:9000, without a user or a password");
  }
  host = part(CURLUPART_HOST);
  port = part(CURLUPART_PORT);
  if (!port.empty()) port.insert(0, ":");
  path = part(CURLUPART_PATH);
  while (path.ends_with('/')) path.pop_back();
}

bool is_label(std::string_view text) {
  return !text.empty() && text.size() < 64 &&
         std::ranges::all_of(text, [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_'; });
}

Settings::Settings() : region_(variable("AWS_REGION")) {
  const Profiles profiles;
  const Profile& profile = profiles.chosen();
  if (!has_region()) region_ = profile.get("AWS_DEFAULT_REGION", "region");
  if (!is_label(region())) throw Error("'" + region_ + "' is not a region. Set AWS_REGION to a name such as eu-west-1");
  ca_bundle_ = profile.get("AWS_CA_BUNDLE", "ca_bundle");
  addressing_style_ = profile.get("s3.addressing_style");
  s3_ = own_endpoint(profiles, "s3");
  sts_ = own_endpoint(profiles, "sts");
  uses_fips_ = is_switched_on(profile, "use_fips_endpoint");
  uses_dualstack_ = is_switched_on(profile, "use_dualstack_endpoint");
  const std::string attempts = profile.get("AWS_MAX_ATTEMPTS", "max_attempts");
  if (!attempts.empty() && (!absl::SimpleAtoi(attempts, &max_attempts_) || max_attempts_ < 1)) {
    throw Error("AWS_MAX_ATTEMPTS or max_attempts is '" + attempts + "', but it must be a number of at least 1");
  }
}

Endpoint Settings::aws_endpoint(const std::string& service, const std::string& region) const {
  const bool is_china = region.starts_with("cn-");
  std::string domain = is_china ? "amazonaws.com.cn" : region.starts_with("eusc-") ? "amazonaws.eu" : "amazonaws.com";
  Endpoint endpoint;
  endpoint.scheme = "https";
  endpoint.host = service;
  if (uses_fips_ && (service == "s3" || !region.starts_with("us-gov-"))) endpoint.host += "-fips";
  if (uses_dualstack_ && service == "s3") endpoint.host += ".dualstack";
  if (uses_dualstack_ && service == "sts") domain = is_china ? "api.amazonwebservices.com.cn" : "api.aws";
  endpoint.host += "." + region + "." + domain;
  return endpoint;
}

std::string Settings::url_of(const ObjectName& name, const std::string& region) const {
  Endpoint endpoint = is_aws() ? aws_endpoint("s3", region) : s3_;
  // AWS's certificates cover only one label for the bucket, and the names of old buckets are no valid labels.
  const bool fits_host = is_label(name.bucket) && std::ranges::none_of(name.bucket, [](unsigned char c) {
                           return c == '_' || absl::ascii_isupper(c);
                         });
  if (fits_host && (is_aws() ? addressing_style_ != "path" : addressing_style_ == "virtual")) {
    endpoint.host.insert(0, name.bucket + ".");
    endpoint.path += "/";
  } else {
    endpoint.path += "/" + percent_encoded(name.bucket) + (name.key.empty() ? "" : "/");
  }
  return endpoint.origin() + endpoint.path + percent_encoded(name.key, "/");
}

std::string Settings::sts_url() const {
  const Endpoint endpoint = sts_.host.empty() ? aws_endpoint("sts", region()) : sts_;
  return endpoint.origin() + endpoint.path + "/";
}

}  // namespace penstock::detail::s3
