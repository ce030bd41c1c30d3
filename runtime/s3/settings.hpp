// The settings other than credentials, and the addresses that follow from them.
#pragma once

#include <string>
#include <string_view>

namespace penstock::detail::s3 {

// The parts of "s3://bucket/key". The key may be empty.
struct ObjectName {
  explicit ObjectName(std::string_view path);

  std::string bucket;
  std::string key;
};

// A checked URL of a service. It has no user and no password, so messages may show its origin.
struct Endpoint {
  Endpoint() = default;
  // Throws an Error that names the setting, and does not show the URL.
  Endpoint(const std::string& url, const std::string& setting);
  std::string origin() const { return scheme + "://" + host + port; }

  std::string scheme;
  std::string host;
  std::string port;  // It is empty, or begins with a colon.
  std::string path;  // It does not end with a slash.
};

// Whether the text can be a label of a host name, as a region must be.
bool is_label(std::string_view text);

// The values of the variables and the chosen profile at one moment.
class Settings {
 public:
  // Throws Error if a setting is invalid.
  Settings();

  bool is_aws() const { return s3_.host.empty(); }
  bool has_region() const { return !region_.empty(); }
  std::string region() const { return has_region() ? region_ : "us-east-1"; }
  const std::string& ca_bundle() const { return ca_bundle_; }
  // Returns 0 if only the time limits the attempts.
  int max_attempts() const { return max_attempts_; }

  std::string url_of(const ObjectName& name, const std::string& region) const;
  std::string sts_url() const;

 private:
  Endpoint aws_endpoint(const std::string& service, const std::string& region) const;

  std::string region_;
  std::string ca_bundle_;
  std::string addressing_style_;
  Endpoint s3_;  // Both endpoints are empty for AWS.
  Endpoint sts_;
  int max_attempts_ = 0;
  bool uses_fips_ = false;
  bool uses_dualstack_ = false;
};

}  // namespace penstock::detail::s3
