// Creates and changes the access folder, which holds the certificates and keys of a cluster. The scheduler and the
// commands `penstock access` use it to add, renew and revoke certificates.
#include "scheduler/access/folder.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "proto/address.hpp"
#include "proto/own_addresses.hpp"
#include "proto/random.hpp"

namespace penstock::scheduler {
namespace {

namespace fs = std::filesystem;
using proto_access::Holder;
using proto_access::Role;

constexpr const char* kSchedulerName = "scheduler";
constexpr const char* kAuthorityFile = "/authority.pem";
constexpr const char* kAuthorityKeyFile = "/authority.key";
constexpr const char* kRevokedFile = "/revoked.txt";
constexpr const char* kMetricsTokenFile = "/metrics.token";
constexpr std::size_t kMaxNameBytes = 64;  // RFC 5280 sets this limit for a common name.
// revoke() accepts longer names than add(), because another authority may have issued the certificate.
constexpr std::size_t kMaxRevokedNameBytes = 200;
constexpr std::size_t kMaxRevocations = 5000;  // With the longest names, revoked.txt then has 1 MiB.

// Returns the error for a system call that has just failed.
absl::Status cannot(const std::string& action, const std::string& path) {
  return absl::UnavailableError(
      absl::StrCat("cannot ", action, " ", path, ": ", std::generic_category().message(errno)));
}

bool is_there(const std::string& path) { return access(path.c_str(), F_OK) == 0; }

// Locks the access folder while it exists, so that two processes do not change the folder at the same time. `status`
// says whether the folder could be opened.
class FolderLock {
 public:
  explicit FolderLock(const std::string& path) : folder_(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
    if (folder_ < 0) status = cannot("open the access folder", path);
    // A failure is ignored, because some network file systems have no locks.
    if (folder_ >= 0) flock(folder_, LOCK_EX);
  }
  ~FolderLock() {
    if (folder_ < 0) return;
    fsync(folder_);
    close(folder_);
  }
  FolderLock(const FolderLock&) = delete;
  FolderLock& operator=(const FolderLock&) = delete;

  absl::Status status;

 private:
  const int folder_;
};

// Returns the target of a symbolic link, or else the path itself. A file of the folder can be a link into another
// folder, such as a volume that only workers mount.
fs::path behind_link(const fs::path& path) {
  std::error_code is_no_link;
  const fs::path target = fs::read_symlink(path, is_no_link);
  return is_no_link ? path : path.parent_path() / target;
}

// Replaces a file in one step, with one that only its owner can read.
absl::Status write_private(const std::string& path, const std::string& text) {
  const fs::path target = behind_link(path);
  std::string draft = target.parent_path() / ".new-XXXXXX";
  const int file = mkostemp(draft.data(), O_CLOEXEC);  // The new file has the mode 0600.
  if (file < 0) return cannot("write", path);
  // After `sudo penstock access`, the scheduler's user must still be able to read the file.
  struct stat folder {};
  if (geteuid() == 0 && stat(target.parent_path().c_str(), &folder) == 0) {
    [[maybe_unused]] const int changed = fchown(file, folder.st_uid, folder.st_gid);
  }
  errno = ENOSPC;  // A short write does not set errno.
  const bool ok = write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size()) && fsync(file) == 0 &&
                  std::rename(draft.c_str(), target.c_str()) == 0;
  absl::Status status = ok ? absl::OkStatus() : cannot("write", path);
  close(file);
  if (!ok) unlink(draft.c_str());
  return status;
}

// Returns the text of a file without the characters that editors add, or an empty string if there is no such file.
absl::StatusOr<std::string> read_if_there(const std::string& path) {
  const auto text = proto_access::read_small_file(path);
  if (absl::IsNotFound(text.status())) return "";
  if (!text.ok()) return absl::UnavailableError(absl::StrCat("cannot read ", path, ": ", text.status().message()));
  if (absl::StrContains(*text, '\0')) return absl::InvalidArgumentError(absl::StrCat(path, " is not a text in UTF-8"));
  return std::string(absl::StripPrefix(*text, "\xEF\xBB\xBF"));
}

// Returns whether the text is not empty, and has only ASCII letters, digits and these signs.
bool consists_of(const std::string& text, std::string_view signs) {
  return !text.empty() && std::ranges::all_of(text, [&](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || signs.find(c) != std::string_view::npos;
  });
}

// Returns the content of revoked.txt. `names` is a multiset, which has a name once for each revocation.
std::string text_of(const proto_access::Revoked& names) {
  std::string text = "# `penstock access revoke` writes this file. Each line says how often a name was revoked.\n";
  for (auto name = names.begin(); name != names.end(); name = names.upper_bound(*name)) {
    absl::StrAppend(&text, names.count(*name), " ", *name, "\n");
  }
  return text;
}

// Adds the names and addresses of this machine. A container has other ones after each start, so they are never a reason
// for a new certificate.
std::set<std::string> with_own_hosts(std::set<std::string> hosts) {
  std::array<char, 256> name{};
  gethostname(name.data(), name.size() - 1);
  hosts.insert({"localhost", "127.0.0.1", "::1"});
  if (consists_of(name.data(), ".-_")) hosts.emplace(name.data());
  for (std::string& host : proto_address::own_hosts()) hosts.insert(std::move(host));
  return hosts;
}

}  // namespace

absl::StatusOr<bool> AccessFolder::prepare(const std::string& address, std::set<std::string> hosts) const {
  std::error_code error;
  if (fs::is_regular_file(path_, error)) {
    return absl::InvalidArgumentError(absl::StrCat(
        path_, " is a file, but the scheduler needs an access folder. Check --access and PENSTOCK_ACCESS"));
  }
  if (fs::create_directories(path_, error)) fs::permissions(path_, fs::perms::owner_all, error);
  if (error)
    return absl::UnavailableError(absl::StrCat("cannot create the access folder ", path_, ": ", error.message()));
  const FolderLock lock(path_);
  if (!lock.status.ok()) return lock.status;
  hosts.insert(host_of(address));
  std::erase_if(hosts, [](const std::string& host) { return !consists_of(host, ".-_:"); });
  const bool is_new = !is_there(file_of(kSchedulerName));
  const absl::Status status = is_new ? create(address, std::move(hosts)) : update(address, std::move(hosts));
  if (!status.ok()) return status;
  return is_new;
}

// Creates the missing files. So it continues an attempt that was interrupted, and uses an authority that the user has
// put into the folder.
absl::Status AccessFolder::create(const std::string& address, std::set<std::string> hosts) const {
  if (!is_there(path_ + kAuthorityFile)) {
    const auto key = read_if_there(path_ + kAuthorityKeyFile);
    const auto made = key.ok() ? Authority::create(*key) : key.status();
    absl::Status status = made.ok() ? write_private(path_ + kAuthorityKeyFile, made->key) : made.status();
    if (status.ok()) status = write_private(path_ + kAuthorityFile, made->certificate);
    if (!status.ok()) return status;
  }
  const auto issuer = authority();
  const auto ended = revoked();
  absl::Status status = issuer.ok() ? ended.status() : issuer.status();
  if (status.ok() && metrics_token().empty()) status = write_private(path_ + kMetricsTokenFile, proto_random::token());
  if (status.ok()) status = write_private(path_ + kRevokedFile, text_of(*ended));
  // The scheduler's file comes last, because it tells prepare() that the folder is complete. A revoked name gets no
  // file.
  for (const Role role : {Role::kClient, Role::kWorker, Role::kAdmin, Role::kScheduler}) {
    CertificateRequest request{.name = name_of(role), .role = role};
    if (!status.ok() || is_there(file_of(request.name)) || ended->contains(request.name)) continue;
    if (role == Role::kScheduler) request.hosts = with_own_hosts(std::exchange(hosts, {}));
    status = issue(*issuer, request, address, file_of(request.name)).status();
  }
  return status;
}

// Brings an existing folder up to date with the scheduler's address and hosts, unless it is read-only or cannot issue.
absl::Status AccessFolder::update(const std::string& address, std::set<std::string> hosts) const {
  if (!can_issue() || access(path_.c_str(), W_OK) != 0) return absl::OkStatus();
  auto own = proto_access::read_access(file_of(kSchedulerName));
  if (!own.ok()) return own.status();
  // First give the new address to the files of the other roles.
  for (auto& [path, file] : files()) {
    // Files with another address were edited on purpose.
    if (own->address == address || !file.ok() || file->address != own->address) continue;
    if (file->holder.role == Role::kScheduler) continue;
    file->address = address;
    if (absl::Status status = write_private(path, text_of(*file)); !status.ok()) return status;
  }
  // Then update the scheduler's own file. It needs a new certificate only if the present one lacks a host.
  std::set<std::string> known = hosts_in(own->certificate);
  if (std::ranges::includes(known, hosts)) {
    if (std::exchange(own->address, address) == address) return absl::OkStatus();
    return write_private(file_of(kSchedulerName), text_of(*own));
  }
  hosts.merge(known);
  const auto issuer = authority();
  if (!issuer.ok()) return issuer.status();
  const CertificateRequest request{
      .name = kSchedulerName, .role = Role::kScheduler, .hosts = with_own_hosts(std::move(hosts))};
  return issue(*issuer, request, address, file_of(kSchedulerName)).status();
}

absl::StatusOr<Authority> AccessFolder::authority() const {
  const auto certificate = read_if_there(path_ + kAuthorityFile);
  const auto key = read_if_there(path_ + kAuthorityKeyFile);
  if (!certificate.ok() || !key.ok()) return certificate.ok() ? key.status() : certificate.status();
  if (!certificate->empty() && !key->empty()) return Authority{*certificate, *key};
  return absl::FailedPreconditionError(
      absl::StrCat(path_,
                   " cannot issue certificates, because it lacks authority.pem or authority.key. Name the "
                   "folder that the scheduler has created, or ask the authority of your company"));
}

absl::StatusOr<Holder> AccessFolder::issue(const Authority& authority, const CertificateRequest& request,
                                           const std::string& address, const std::string& file) const {
  auto access = authority.issue(request);
  if (!access.ok()) return access.status();
  access->address = address;
  if (absl::Status status = write_private(file, text_of(*access)); !status.ok()) return status;
  return access->holder;
}

absl::StatusOr<Holder> AccessFolder::add(CertificateRequest request) const {
  if (!consists_of(request.name, ".-_@") || !consists_of(request.name.substr(0, 1), "") ||
      request.name.size() > kMaxNameBytes || request.name == kSchedulerName || request.name.ends_with(".json")) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", request.name,
                     "\" cannot be a name. Use up to 64 ASCII letters, digits and the signs .-_@, and begin with a "
                     "letter or digit. Leave out .json, and do not use \"scheduler\""));
  }
  const FolderLock lock(path_);
  // Each step runs only if the one before it has succeeded, so `ended`, the revoked names, carries the first error.
  const auto issuer = lock.status.ok() ? authority() : lock.status;
  const auto own = issuer.ok() ? proto_access::read_access(file_of(kSchedulerName)) : issuer.status();
  const auto ended = own.ok() ? revoked() : own.status();
  if (!ended.ok()) return ended.status();
  if (is_there(file_of(request.name))) {
    return absl::AlreadyExistsError(
        absl::StrCat(file_of(request.name), " exists already. Choose another name, or renew or revoke this one"));
  }
  // The generation is the number of earlier revocations of this name. These do not apply to the new certificate.
  request.generation = static_cast<std::uint32_t>(ended->count(request.name));
  return issue(*issuer, request, own->address, file_of(request.name));
}

absl::Status AccessFolder::revoke(const std::string& name, bool even_if_unknown) const {
  if (name.empty() || name.size() > kMaxRevokedNameBytes || absl::StripAsciiWhitespace(name) != name ||
      std::ranges::any_of(name, absl::ascii_iscntrl) || name.ends_with(".json")) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", name, "\" is not the name of a certificate. `penstock access list` shows the names"));
  }
  const FolderLock lock(path_);
  const auto own = lock.status.ok() ? proto_access::read_access(file_of(kSchedulerName)) : lock.status;
  auto ended = own.ok() ? revoked() : own.status();
  if (!ended.ok()) return ended.status();
  if (own->holder.is_named(name)) {
    return absl::InvalidArgumentError(
        "the scheduler's own certificate cannot be revoked. If its key was stolen, start with a new access folder");
  }
  // Find the files with this name, and the count of revocations that ends all of their certificates.
  std::vector<std::string> paths;
  std::size_t count = ended->count(name) + 1;
  for (const auto& [path, file] : files()) {
    if (file.ok() && file->holder.is_named(name)) {
      paths.push_back(path);
      // The list of revocations may be older than the access file.
      count = std::max(count, std::size_t{file->holder.generation} + 1);
    } else if (file.ok() && path == file_of(name) && !even_if_unknown) {
      return absl::NotFoundError(absl::StrCat("nothing was revoked, because ", path, " has ", file->holder.in_words(),
                                              ". Revoke that name, or add --force"));
    }
  }
  if (paths.empty() && can_issue() && !ended->contains(name) && !even_if_unknown) {
    return absl::NotFoundError(absl::StrCat("nothing was revoked, because ", path_, " has no access file for \"", name,
                                            "\". Check the spelling. If you have moved the file away, add --force"));
  }
  if (ended->size() - ended->count(name) + count > kMaxRevocations) {
    return absl::ResourceExhaustedError("5000 revocations are the limit. Start with a new access folder");
  }
  // The list is written before the files are deleted, so that a failure leaves no valid certificate without its file.
  while (ended->count(name) < count) ended->insert(name);
  absl::Status status = write_private(path_ + kRevokedFile, text_of(*ended));
  for (const std::string& path : paths) {
    if (status.ok() && can_issue()) unlink(behind_link(path).c_str());
  }
  return status;
}

bool AccessFolder::has_file_for(const std::string& name) const {
  return std::ranges::any_of(files(),
                             [&](const auto& each) { return each.second.ok() && each.second->holder.is_named(name); });
}

std::vector<std::string> AccessFolder::exposed_keys() const {
  std::vector<std::string> warnings{proto_access::exposure_of(path_ + kAuthorityKeyFile),
                                    proto_access::exposure_of(path_ + kMetricsTokenFile)};
  for (const auto& [path, file] : files()) {
    if (file.ok()) warnings.push_back(file->warning);
  }
  std::erase(warnings, "");
  return warnings;
}

bool AccessFolder::can_issue() const { return is_there(path_ + kAuthorityKeyFile); }

bool AccessFolder::has_lost_revocations() const { return can_issue() && !is_there(path_ + kRevokedFile); }

absl::StatusOr<std::vector<Holder>> AccessFolder::renew(const std::string& name,
                                                        std::optional<std::chrono::seconds> lifetime) const {
  const FolderLock lock(path_);
  auto issuer = lock.status.ok() ? authority() : lock.status;
  const auto ended = issuer.ok() ? revoked() : issuer.status();
  if (!ended.ok()) return ended.status();
  // Choose the files. An unreadable one stops the renewal before anything has changed, and revoked ones are skipped.
  auto chosen = files();
  for (const auto& [path, file] : chosen) {
    if (!file.ok() && (name.empty() || path == file_of(name))) {
      return absl::InvalidArgumentError(absl::StrCat("nothing was renewed: ", file.status().message()));
    }
  }
  std::erase_if(chosen, [&](const auto& each) {
    const auto& file = each.second;
    return !file.ok() || is_revoked(file->holder, *ended) || (!name.empty() && file->holder.name != name);
  });
  if (chosen.empty()) {
    return absl::NotFoundError(
        absl::StrCat(path_, " has no access file for \"", name, "\". `penstock access add` makes one"));
  }
  // A renewal of all names also renews the authority. Its key stays, so the old certificates remain valid.
  if (name.empty() && issuer->is_own()) {
    issuer = Authority::create(issuer->key);
    const absl::Status status =
        issuer.ok() ? write_private(path_ + kAuthorityFile, issuer->certificate) : issuer.status();
    if (!status.ok()) return status;
  }
  std::vector<Holder> renewed;
  for (const auto& [path, file] : chosen) {
    const Holder& old = file->holder;
    auto holder = issue(
        *issuer,
        {old.name, old.role, old.generation, hosts_in(file->certificate), lifetime.value_or(requested_lifetime(old))},
        file->address, path);
    if (!holder.ok()) return holder.status();
    renewed.push_back(*std::move(holder));
  }
  return renewed;
}

std::map<std::string, absl::StatusOr<proto_access::Access>> AccessFolder::files() const {
  std::map<std::string, absl::StatusOr<proto_access::Access>> all;
  std::error_code error;
  for (fs::directory_iterator each(path_, error); !error && each != fs::directory_iterator(); each.increment(error)) {
    const std::string path = file_of(each->path().stem());
    if (each->path().extension() == ".json" && is_there(path)) all.emplace(path, proto_access::read_access(path));
  }
  return all;
}

absl::StatusOr<proto_access::Revoked> AccessFolder::revoked() const {
  const auto text = read_if_there(path_ + kRevokedFile);
  if (!text.ok()) return text.status();
  proto_access::Revoked names;
  // A line such as "2 alice" puts that name into the multiset twice.
  for (absl::string_view line : absl::StrSplit(*text, absl::ByAnyChar("\r\n"), absl::SkipWhitespace())) {
    line = absl::StripAsciiWhitespace(line);
    if (line.front() == '#') continue;
    const std::size_t gap = std::min(line.find_first_of(" \t"), line.size());
    const std::string name(absl::StripAsciiWhitespace(line.substr(gap)));
    std::size_t count = 0;
    if (name.empty() || !absl::SimpleAtoi(line.substr(0, gap), &count) || count == 0 ||
        count > kMaxRevocations - names.size()) {
      return absl::InvalidArgumentError(absl::StrCat(
          path_, kRevokedFile,
          " has a line that is not a count and a name, such as \"1 alice\": ", line.substr(0, kMaxRevokedNameBytes)));
    }
    for (std::size_t have = names.count(name); have < count; ++have) names.insert(name);
  }
  return names;
}

std::string AccessFolder::metrics_token() const {
  return std::string(absl::StripAsciiWhitespace(read_if_there(path_ + kMetricsTokenFile).value_or("")));
}

absl::StatusOr<std::string> address_for_files(const std::string& advertised, const std::string& listened,
                                              unsigned port) {
  if (!advertised.empty()) {
    auto address = proto_address::complete(advertised);
    if (!address.ok()) return absl::InvalidArgumentError(absl::StrCat("--advertise: ", address.status().message()));
    // complete() changes an address that has no port. Such an address gets the scheduler's real port.
    return *address == advertised ? advertised : absl::StrCat(advertised, ":", port);
  }
  if (listened != "0.0.0.0" && listened != "::") {
    return absl::StrContains(listened, ':') ? absl::StrCat("[", listened, "]:", port)
                                            : absl::StrCat(listened, ":", port);
  }
  const std::vector<std::string> hosts = proto_address::own_hosts();
  return absl::StrCat(hosts.empty() ? "127.0.0.1" : hosts.front(), ":", port);
}

std::string host_of(const std::string& address) {
  if (address.starts_with('[')) return address.substr(1, address.find(']') - 1);
  return address.substr(0, address.rfind(':'));
}

}  // namespace penstock::scheduler
