// Decides which host names a request to the dashboard may use. That keeps a foreign web page from reading the dashboard
// through a name that it has pointed at this machine (DNS rebinding).
#include "scheduler/dashboard/allowed_hosts.hpp"

#include <absl/strings/ascii.h>
#include <arpa/inet.h>
#include <netdb.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <utility>

namespace penstock::scheduler {
namespace {

// The size of the buffer for the answer of gethostbyname_r().
constexpr std::size_t kMaxAliasBytes = 16 << 10;

// Returns the host in lower case, without the port and without a dot at its end.
std::string host_in(std::string_view field) {
  field = field.substr(0, field.find_last_not_of(" \t") + 1);
  field.remove_prefix(std::min(field.find_first_not_of(" \t"), field.size()));
  const std::size_t last = field.find_last_not_of("0123456789");
  if (last != std::string_view::npos && field[last] == ':') field = field.substr(0, last);
  if (field.ends_with('.')) field.remove_suffix(1);
  return absl::AsciiStrToLower(std::string(field));
}

bool is_numeric_address(const std::string& host) {
  in6_addr address{};
  if (!host.starts_with('[') || !host.ends_with(']')) return inet_pton(AF_INET, host.c_str(), &address) == 1;
  const std::string without_zone = host.substr(1, host.find_first_of("%]") - 1);
  return inet_pton(AF_INET6, without_zone.c_str(), &address) == 1;
}

std::string name_of_machine() {
  std::array<char, HOST_NAME_MAX + 1> name{};
  gethostname(name.data(), name.size() - 1);
  return host_in(name.data());
}

}  // namespace

AllowedHosts::AllowedHosts(const std::vector<std::string>& names, std::string option) : option_(std::move(option)) {
  const std::string machine = name_of_machine();
  const std::string first_part = machine.substr(0, machine.find('.'));
  names_ = {"localhost", machine, first_part, first_part + ".local"};
  for (const std::string& name : names) names_.insert(host_in(name));
}

bool AllowedHosts::is_valid(std::string_view name) {
  const std::string host = host_in(name);
  const bool is_name = !host.empty() && host[0] != '.' &&
                       host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == std::string::npos;
  return is_name || host == "*" || is_numeric_address(host);
}

bool AllowedHosts::allows(std::string_view field) {
  if (field.empty() || names_.contains("*")) return true;
  const std::string host = host_in(field);
  // Nobody can register a name below localhost (RFC 6761).
  if (names_.contains(host) || host.ends_with(".localhost") || is_numeric_address(host)) return true;
  if (std::exchange(has_aliases_, true)) return false;
  // The constructor does not look up the aliases, because a name server that does not answer would delay the start of
  // each program.
  add_aliases_of(name_of_machine());
  add_aliases_of("localhost");
  return names_.contains(host);
}

// getaddrinfo() would return only the full name, and not the aliases in /etc/hosts.
void AllowedHosts::add_aliases_of(const std::string& name) {
  hostent entry{};
  hostent* found = nullptr;
  std::vector<char> buffer(kMaxAliasBytes);
  int error = 0;
  if (gethostbyname_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found, &error) != 0 || !found) return;
  names_.insert(host_in(found->h_name));
  for (char** alias = found->h_aliases; *alias != nullptr; ++alias) names_.insert(host_in(*alias));
}

}  // namespace penstock::scheduler
