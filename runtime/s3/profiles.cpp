#include "runtime/s3/profiles.hpp"

#include <cstdlib>
#include <sstream>

#include "absl/strings/ascii.h"
#include "runtime/files/disk_file.hpp"

namespace penstock::detail::s3 {
namespace {

std::string trimmed(std::string text) {
  absl::StripAsciiWhitespace(&text);
  return text;
}

std::string settings_path(const char* variable_name, const char* usual) {
  std::string path = variable(variable_name);
  if (path.empty()) path = usual;
  if (path.starts_with("~/") && !variable("HOME").empty()) path.replace(0, 1, variable("HOME"));
  return path;
}

// Turns the text between the brackets into "KIND NAME". Only the config file writes the kind.
std::string section_key(std::string title, bool is_config) {
  if (!is_config || title == "default") return "profile " + title;
  std::erase_if(title, [](char c) { return c == '"' || c == '\''; });
  const std::size_t gap = title.find_first_of(" \t");
  return gap == title.npos ? title : title.substr(0, gap) + " " + trimmed(title.substr(gap));
}

std::string optional_file(const std::string& path) try {
  const std::string content = trimmed_file(path);
  return content.substr(content.starts_with("\xEF\xBB\xBF") ? 3 : 0);
} catch (const DiskError& error) {
  // A container may run with the HOME of another user, whose folders it cannot even search.
  std::error_code ignored;
  if (!std::filesystem::exists(path, ignored)) return "";
  if (error.is_shortage()) throw;
  throw Error(error.what());
}

}  // namespace

std::string variable(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? "" : trimmed(value);
}

std::string trimmed_file(const std::string& path) {
  std::string content;
  DiskFile(path, O_RDONLY | O_NONBLOCK).read_from(0, [&](std::string_view piece) {
    content += piece;
    if (content.size() > kMostSettingBytes) throw DiskError("read", path, EFBIG);
  });
  return trimmed(std::move(content));
}

std::string Profile::get(const std::string& key) const {
  const auto found = values.find(key);
  return found == values.end() ? "" : found->second;
}

std::string Profile::get(const std::string& variable_name, const std::string& key) const {
  const std::string value = variable(variable_name);
  return value.empty() ? get(key) : value;
}

Profiles::Profiles()
    : config_path_(settings_path("AWS_CONFIG_FILE", "~/.aws/config")),
      credentials_path_(settings_path("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials")) {
  sections_["profile default"].name = "default";
  load(config_path_, true);
  load(credentials_path_, false);
}

void Profiles::load(const std::string& path, bool is_config) {
  std::map<std::string, Profile> loaded;
  std::istringstream lines(optional_file(path));
  Profile* profile = nullptr;
  std::string parent;  // A line that is indented more than this key belongs to it.
  std::size_t parent_indent = std::string::npos;
  for (std::string line; std::getline(lines, line);) {
    const std::size_t indent = line.find_first_not_of(" \t");
    line = trimmed(line);
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    if (const std::size_t end = line.find(']'); line[0] == '[' && end != line.npos) {
      profile = &loaded[section_key(trimmed(line.substr(1, end - 1)), is_config)];
      parent_indent = std::string::npos;
      continue;
    }
    const std::size_t sign = line.find_first_of("=:");
    const bool is_nested = indent > parent_indent;
    if (profile == nullptr || (sign == line.npos && !is_nested)) {
      // The message omits the line, which may be a secret.
      throw Error("'" + path +
                  "' is invalid. It must have sections such as [default], with lines such as name = value");
    }
    const std::string key = absl::AsciiStrToLower(trimmed(line.substr(0, sign)));
    profile->values[is_nested ? parent + "." + key : key] = trimmed(line.substr(sign + 1));
    if (!is_nested) {
      parent = key;
      parent_indent = indent;
    }
  }

  for (auto& [key, added] : loaded) {
    Profile& merged = sections_[key];
    merged.name = key.substr(key.find(' ') + 1);
    if (!is_config && added.values.contains("aws_access_key_id")) {
      // A key must not get the secret or the token of the other file.
      merged.has_keys_in_credentials_file = true;
      merged.values.erase("aws_secret_access_key");
      merged.values.erase("aws_session_token");
    }
    for (auto& [name, value] : added.values) merged.values[name] = std::move(value);
  }
}

const Profile& Profiles::chosen() const {
  for (const char* name : {"AWS_PROFILE", "AWS_DEFAULT_PROFILE"}) {
    if (!variable(name).empty()) return section("profile", variable(name));
  }
  return section("profile", "default");
}

const Profile& Profiles::section(const std::string& kind, const std::string& name) const {
  const auto found = sections_.find(kind + " " + name);
  if (found != sections_.end()) return found->second;
  throw Error("the " + kind + " '" + name + "' is neither in '" + config_path_ + "' nor in '" + credentials_path_ +
              "'. Add it, or choose another profile with AWS_PROFILE");
}

}  // namespace penstock::detail::s3
