// Reads the profiles in ~/.aws/config and ~/.aws/credentials, and the variables that override them.
#pragma once

#include <cstddef>
#include <map>
#include <string>

namespace penstock::detail::s3 {

// The limit for a file of settings, a token, and the output of a credential process.
inline constexpr std::size_t kMostSettingBytes = 16 << 20;

// Returns the value of an environment variable. An empty one counts as unset, because Compose passes them so.
std::string variable(const std::string& name);
// Returns the content of a file without surrounding white space, or throws DiskError.
std::string trimmed_file(const std::string& path);

// A section of the files. A nested setting has a key such as "s3.addressing_style".
struct Profile {
  std::string name;
  std::map<std::string, std::string> values;
  bool has_keys_in_credentials_file = false;

  // These functions return an empty text for a missing setting. The variable wins over the key.
  std::string get(const std::string& key) const;
  std::string get(const std::string& variable_name, const std::string& key) const;
};

// The content of both files at one moment. The functions throw Error if a file is invalid or a section is missing.
class Profiles {
 public:
  Profiles();

  // Returns the profile of AWS_PROFILE, or else the default profile, which may be empty.
  const Profile& chosen() const;
  // `kind` is "profile" or "services".
  const Profile& section(const std::string& kind, const std::string& name) const;

 private:
  void load(const std::string& path, bool is_config);

  const std::string config_path_;
  const std::string credentials_path_;
  std::map<std::string, Profile> sections_;
};

}  // namespace penstock::detail::s3
