// Parses and runs the commands `penstock access`, with which an admin manages the certificates of a cluster.
// AccessFolder changes the files, and this file words the results.
#include "scheduler/cli/access.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <stdexcept>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "proto/limits.hpp"
#include "proto/printable.hpp"
#include "scheduler/access/folder.hpp"

namespace penstock::cli {
namespace {

using proto_access::Holder;
using proto_access::Role;
using scheduler::AccessFolder;

// The limit of --valid-for, which is about the lifetime of the authority.
constexpr std::chrono::seconds kLongestLifetime = std::chrono::days(3650);

void expect_ok(const absl::Status& status) {
  if (!status.ok()) throw std::runtime_error(std::string(status.message()));
}

template <class T>
T value_of(absl::StatusOr<T> result) {
  expect_ok(result.status());
  return *std::move(result);
}

// Returns why the text is invalid, or an empty string.
std::string read_lifetime(const std::string& text, std::optional<std::chrono::seconds>& lifetime) {
  const std::map<std::string, unsigned> units{{"s", 1}, {"min", 60}, {"h", 3600}, {"d", 86'400}, {"days", 86'400}};
  const std::size_t end = std::min(text.find_first_not_of("0123456789"), text.size());
  const auto unit = units.find(std::string(absl::StripAsciiWhitespace(text.substr(end))));
  unsigned count = 0;
  if (unit != units.end() && absl::SimpleAtoi(text.substr(0, end), &count)) {
    lifetime = std::chrono::seconds(count) * unit->second;
    if (count > 0 && lifetime <= kLongestLifetime) return "";
  }
  return "must be a time from 1s to 3650d, such as 90d or 12h, but is " + text;
}

// Returns the role that --role has given. Without that option, a name such as "worker" gets the role of that name, and
// any other name is a client.
Role role_for(const std::string& name, const std::string& given) {
  const auto role =
      given.empty() ? proto_access::role_named(name).value_or(Role::kClient) : proto_access::role_named(given);
  if (!role || (role == Role::kScheduler && !given.empty())) {
    throw std::runtime_error("--role must be client, worker or admin, but is " + given);
  }
  return *role;
}

std::string row_of(const Holder& holder, const char* remark = "") {
  return fmt::format("{:<20} {:<10} {}{}\n", proto_text::printable(holder.name), name_of(holder.role),
                     proto_access::in_words(holder.expires), remark);
}

std::string heading() { return fmt::format("{:<20} {:<10} EXPIRES\n", "NAME", "ROLE"); }

// Returns the table of `penstock access list`: the access files, the revoked names that have no new file, and warnings.
std::string list_of(const AccessFolder& folder) {
  // This call only makes sure that the scheduler's file can be read. It throws otherwise.
  value_of(proto_access::read_access(folder.file_of("scheduler")));
  const proto_access::Revoked revoked = value_of(folder.revoked());
  std::set<std::string> only_revoked(revoked.begin(), revoked.end());
  const proto_access::WallTime now = proto_access::wall_now();
  std::string text = heading();
  for (const auto& [path, file] : folder.files()) {
    if (!file.ok()) {
      text += proto_text::printable(std::string(file.status().message())) + "\n";
    } else if (!is_revoked(file->holder, revoked)) {
      const char* const remark = file->holder.expires < now ? "  expired" : "  renew it soon";
      const char* const otherwise = now < file->holder.begins ? "  not valid yet" : "";
      text += row_of(file->holder, file->holder.expires_soon(now) ? remark : otherwise);
      only_revoked.erase(file->holder.name);
    }
  }
  for (const std::string& name : only_revoked) text += fmt::format("{:<20} revoked\n", proto_text::printable(name));
  for (const std::string& warning : folder.exposed_keys()) text += proto_text::printable(warning) + "\n";
  return text;
}

}  // namespace

AccessCommands::AccessCommands(proto_command_line::CommandLine& line)
    : all_(line.add_subcommand("access", "Manage the access folder that --access names. The scheduler may be running")),
      create_(all_.add_subcommand("create", "Create the folder without starting a scheduler")),
      add_(all_.add_subcommand("add", "Write the access file NAME.json into the folder of --access")),
      revoke_(all_.add_subcommand("revoke", "Refuse all certificates that NAME has, and end their connections")),
      renew_(all_.add_subcommand("renew", "Write new certificates. The old ones stay valid until they expire")) {
  all_.add_subcommand("list", "List the certificates");
  create_.add_text({.name = "--advertise",
                    .value = "ADDRESS",
                    .help = "Address of the scheduler in the files, host or host:port\nDefault: that of this machine"},
                   advertise_);
  add_.add_text({.name = "name", .value = "NAME", .help = "Name of a person, program or machine, for the log"}, name_);
  add_.add_text({.name = "--role", .value = "ROLE", .help = "client, worker or admin\nDefault: client"}, role_);
  revoke_.add_text({.name = "name", .value = "NAME", .help = "Name in the certificates"}, name_);
  revoke_.add_flag({.name = "--force", .help = "Revoke a name whose file is not in the folder"}, force_);
  renew_.add_text({.name = "name", .value = "NAME", .help = "Renew only this name\nDefault: all"}, name_);
  for (proto_command_line::CommandLine* command : {&add_, &renew_}) {
    command->add_custom({.name = "--valid-for", .value = "TIME", .help = "Life of the certificate, such as 90d or 12h"},
                        command == &add_ ? "365d" : "as before",
                        [this](const std::string& text) { return read_lifetime(text, lifetime_); });
  }
}

std::string AccessCommands::run(const std::string& access) const {
  if (access.empty())
    throw std::runtime_error("no access folder was given. Add --access FOLDER, or set PENSTOCK_ACCESS");
  const bool is_file = !create_.is_chosen() && std::filesystem::is_regular_file(access);
  const AccessFolder folder(is_file ? std::filesystem::absolute(access).parent_path().string() : access);
  if ((add_.is_chosen() || revoke_.is_chosen()) && name_.empty()) {
    throw std::runtime_error("no name was given. Write it after the command, as in `penstock access add alice`");
  }
  if (!create_.is_chosen() && absl::IsNotFound(proto_access::read_small_file(folder.file_of("scheduler")).status())) {
    throw std::runtime_error(
        folder.path() +
        " is not an access folder. Run this command on the scheduler's machine, and name its folder with --access");
  }
  if (create_.is_chosen()) {
    if (std::filesystem::exists(folder.file_of("scheduler")))
      throw std::runtime_error(access + " is an access folder already");
    // "0.0.0.0" stands for a scheduler that listens everywhere, so the files get an address of this machine.
    value_of(folder.prepare(
        value_of(scheduler::address_for_files(advertise_, "0.0.0.0", proto_limits::kDefaultClusterPort)), {}));
  }
  if (add_.is_chosen()) {
    const Holder holder =
        value_of(folder.add({.name = name_,
                             .role = role_for(name_, role_),
                             .lifetime = lifetime_.value_or(scheduler::CertificateRequest().lifetime)}));
    return fmt::format("wrote {} with the role {}. It expires at {}\n", folder.file_of(name_), name_of(holder.role),
                       proto_access::in_words(holder.expires));
  }
  if (revoke_.is_chosen()) {
    const bool is_known = folder.has_file_for(name_);
    expect_ok(folder.revoke(name_, force_));
    if (is_known) return "revoked " + name_ + "\n";
    return fmt::format(
        "added {} to revoked.txt, but the folder has no access file with this name. Check that it is exactly a CN "
        "of the certificate, and that the scheduler refuses the certificate\n",
        name_);
  }
  // Both `list` and `create` end with the list.
  if (!renew_.is_chosen()) return list_of(folder);
  std::string text = heading();
  for (const Holder& holder : value_of(folder.renew(name_, lifetime_))) text += row_of(holder);
  return text + "Copy the new files over the old ones on other machines. Running programs read them by themselves.\n";
}

}  // namespace penstock::cli
