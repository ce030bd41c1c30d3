#include "runtime/s3/credential_chain.hpp"

#include <algorithm>

#include "absl/strings/ascii.h"

namespace penstock::detail::s3 {
namespace {

constexpr int kLongestRoleChain = 8;

// `get` returns the setting with a name. The variables have the same names as the keys of a profile, in upper case.
std::optional<Credentials> fixed_keys(absl::FunctionRef<std::string(const char*)> get, const std::string& source) {
  Credentials keys{get("AWS_ACCESS_KEY_ID"), get("AWS_SECRET_ACCESS_KEY"), get("AWS_SESSION_TOKEN"), {}, source};
  if (keys.key.empty() && keys.secret.empty()) return std::nullopt;
  if (keys.key.empty() || keys.secret.empty()) {
    throw Error(source + " has only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Set both");
  }
  if (std::ranges::any_of(keys.key, absl::ascii_iscntrl))
    throw Error("the access key in " + source + " contains a control character");
  return keys;
}

std::optional<Credentials> environment_keys() {
  std::optional<Credentials> keys = fixed_keys(variable, "the environment");
  if (keys) keys->has_fixed_token = !keys->token.empty();
  return keys;
}

std::optional<Credentials> keys_in(const Profile& profile) {
  return fixed_keys([&](const char* name) { return profile.get(absl::AsciiStrToLower(name)); },
                    "the profile '" + profile.name + "'");
}

void refuse_setting(const Profile& profile, const std::string& key) {
  if (profile.get(key).empty()) return;
  throw Error("the profile '" + profile.name + "' uses " + key +
              ", which Penstock does not support. Use another profile "
              "with this line: credential_process = aws configure export-credentials --profile " +
              profile.name);
}

// Follows a profile to its credentials. `depth` counts the roles that wait for them.
class ProfileChain {
 public:
  explicit ProfileChain(const CredentialServices& services) : services_(services) {}

  std::optional<Credentials> follow() const { return follow(profiles_.chosen(), 0); }

 private:
  std::optional<Credentials> follow(const Profile& profile, int depth) const {
    // The variables of a web identity apply only to the chosen profile.
    const auto get = [&](const char* name, const char* key) {
      return depth == 0 ? profile.get(name, key) : profile.get(key);
    };
    if (!profile.get("role_arn").empty() && profile.get("web_identity_token_file").empty()) {
      refuse_setting(profile, "mfa_serial");
      return services_.of_role(profile, signer_for(profile, depth));
    }
    if (const std::string file = get("AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file"); !file.empty()) {
      return services_.of_web_identity(get("AWS_ROLE_ARN", "role_arn"),
                                       get("AWS_ROLE_SESSION_NAME", "role_session_name"), file);
    }
    for (const char* key : {"sso_session", "sso_start_url", "sso_account_id"}) refuse_setting(profile, key);
    if (profile.has_keys_in_credentials_file) return keys_in(profile);
    refuse_setting(profile, "login_session");
    if (!profile.get("credential_process").empty()) return services_.of_process(profile);
    return keys_in(profile);
  }

  Credentials signer_for(const Profile& role, int depth) const {
    const std::string subject = "the role of the profile '" + role.name + "'";
    const std::string parent = role.get("source_profile");
    const std::string source = role.get("credential_source");
    if (parent.empty() == source.empty()) throw Error(subject + " needs either source_profile or credential_source");
    if (depth == kLongestRoleChain) throw Error(subject + " is in a cycle or a long chain. Check its source_profile");
    if (source == "Ec2InstanceMetadata") return services_.of_instance();
    if (source == "EcsContainer") return services_.of_container();
    std::optional<Credentials> found;
    if (source == "Environment") found = environment_keys();
    if (!parent.empty()) {
      const Profile& profile = profiles_.section("profile", parent);
      found = keys_in(profile);
      if (!found) found = follow(profile, depth + 1);
    }
    if (!found) throw Error(subject + " needs credentials, but its source '" + parent + source + "' has none");
    return *found;
  }

  const CredentialServices& services_;
  const Profiles profiles_;
};

}  // namespace

Credentials find_credentials(const CredentialServices& services) {
  const std::string choice = variable("PENSTOCK_S3_CREDENTIALS");
  if (choice == "anonymous") return {};
  if (choice == "instance") return services.of_instance();
  // The message omits the value, since a user may have put a key there.
  if (!choice.empty()) throw Error("PENSTOCK_S3_CREDENTIALS must be 'anonymous', 'instance' or unset");
  if (const auto keys = environment_keys()) return *keys;
  if (const auto keys = ProfileChain(services).follow()) return *keys;
  if (!container_url().empty()) return services.of_container();
  throw Error(
      "this process has no credentials for S3. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE. "
      "Or set PENSTOCK_S3_CREDENTIALS to 'anonymous' for a public bucket, or to 'instance' for the role of an EC2 "
      "instance");
}

}  // namespace penstock::detail::s3
