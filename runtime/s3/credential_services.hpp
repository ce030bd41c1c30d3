// Asks services and programs for temporary credentials.
#pragma once

#include <stop_token>
#include <string>

#include "runtime/s3/answer.hpp"
#include "runtime/s3/profiles.hpp"
#include "runtime/s3/settings.hpp"

namespace penstock::detail::s3 {

// Each function makes one attempt. It throws Unavailable if another attempt may succeed, and otherwise Error.
class CredentialServices {
 public:
  CredentialServices(const Settings& settings, Http& http, std::stop_token stop)
      : settings_(settings), http_(http), stop_(std::move(stop)) {}

  Credentials of_web_identity(const std::string& role, const std::string& session, const std::string& token_file) const;
  Credentials of_role(const Profile& profile, const Credentials& signer) const;
  Credentials of_process(const Profile& profile) const;
  Credentials of_container() const;
  Credentials of_instance() const;

 private:
  Credentials ask_sts(Query form, const Credentials& signer) const;
  Answer ask(const HttpRequest& request, const std::string& source, const std::vector<std::string>& secrets) const;

  const Settings& settings_;
  Http& http_;
  const std::stop_token stop_;
};

// Returns the address of the container's credentials, or an empty text. Throws Error if it is not safe for secrets.
std::string container_url();

}  // namespace penstock::detail::s3
