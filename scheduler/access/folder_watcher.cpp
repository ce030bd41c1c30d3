// Polls the access folder, so that renewed and revoked certificates take effect while the scheduler runs. It also warns
// of certificates that expire soon, and of a list of revocations that is out of date.
#include "scheduler/access/folder_watcher.hpp"

#include <algorithm>
#include <iterator>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "scheduler/log.hpp"

namespace penstock::scheduler {
namespace {

// Certificates take a while to read. So they are read after the folder has changed, and otherwise only this often.
constexpr std::chrono::minutes kCertificatePeriod{1};
// This bounds the log, and the memory for the texts that were logged.
constexpr std::size_t kMaxWarningsPerHour = 1000;

}  // namespace

absl::StatusOr<std::unique_ptr<AccessFolderWatcher>> AccessFolderWatcher::open(AccessFolder folder, std::string token) {
  auto credentials =
      proto_access::Credentials::from_file(folder.path(), proto_access::Role::kScheduler, std::move(token));
  if (!credentials.ok()) return credentials.status();
  if (absl::Status dates = credentials->refresh(); !dates.ok()) return dates;
  if (const proto_access::Holder holder = credentials->access()->holder;
      holder.role != proto_access::Role::kScheduler) {
    return absl::InvalidArgumentError(
        absl::StrCat(credentials->path(), " has ", holder.in_words(), ", but needs one with OU=penstock-scheduler"));
  }
  auto revoked = folder.revoked();
  if (!revoked.ok()) return revoked.status();
  if (folder.has_lost_revocations()) {
    log().warn("{} has no revoked.txt, so certificates that were revoked are accepted again. Restore the file",
               folder.path());
  }
  if (!revoked->empty()) log().info("revocations in revoked.txt: {}", revoked->size());
  std::unique_ptr<AccessFolderWatcher> watcher(new AccessFolderWatcher(std::move(folder), *std::move(credentials)));
  const detail::MutexLock lock(watcher->mutex_);
  watcher->revoked_ = *revoked;
  watcher->credentials_.set_revoked(*std::move(revoked));
  return watcher;
}

void AccessFolderWatcher::start(Options options) {
  options_ = std::move(options);
  look();
  thread_ = std::thread([this] {
    detail::UniqueLock lock(mutex_);
    while (!stopped_.wait_for(lock.native(), std::chrono::seconds(1),
                              [this]() PENSTOCK_REQUIRES(mutex_) { return stopping_; })) {
      lock.unlock();
      look();
      lock.lock();
    }
  });
}

void AccessFolderWatcher::stop() {
  {
    const detail::MutexLock lock(mutex_);
    stopping_ = true;
  }
  stopped_.notify_one();
  if (thread_.joinable()) thread_.join();
}

// Applies the changes in the folder. It runs once a second.
void AccessFolderWatcher::look() {
  read_revoked();
  std::error_code error;
  const auto changed = std::filesystem::last_write_time(folder_.path(), error);
  const bool has_changed = std::exchange(folder_changed_, changed) != changed;
  if (has_changed || Clock::now() >= read_again_at_) {
    read_certificates();
    // A second change can have the same modification time as the first, so the next look reads the folder again.
    read_again_at_ = has_changed ? Clock::now() : Clock::now() + kCertificatePeriod;
  } else if (awaits_own_file_) {
    read_own_file();
  }
  // The revocations are read after the scheduler's own file, because a new authority begins a new list.
  if (const auto names = folder_.revoked(); names.ok() && revoked().size() > names->size()) {
    warn_hourly(
        "revoked.txt has lost lines. After a restart, their certificates would be accepted again. Restore the file");
  }
  check_expiry();
}

// Applies new revocations, and reads the token for metrics again.
void AccessFolderWatcher::read_revoked() {
  std::string token = folder_.metrics_token();
  auto names = folder_.revoked();
  if (!names.ok()) warn_hourly(absl::StrCat(names.status().message(), ". The names that were in it stay revoked"));
  std::vector<std::string> added;
  {
    const detail::MutexLock lock(mutex_);
    metrics_token_ = std::move(token);
    if (!names.ok()) return;
    // No revocation is taken back, because the file may be missing for a moment while it is replaced.
    std::ranges::set_difference(*names, revoked_, std::back_inserter(added));
    revoked_.insert(added.begin(), added.end());
  }
  if (added.empty()) return;
  credentials_.set_revoked(revoked());
  options_.revoked(revoked());
  for (const std::string& name : added) log().info("the certificates of \"{}\" are revoked", name);
}

void AccessFolderWatcher::read_own_file() {
  const std::shared_ptr<const proto_access::Access> before = credentials_.access();
  const absl::Status status = credentials_.refresh();
  const std::shared_ptr<const proto_access::Access> own = credentials_.access();
  const std::string end = proto_access::in_words(own->holder.expires);
  awaits_own_file_ = !status.ok();
  // "Unauthenticated" is about the dates of a certificate, and check_expiry() warns of an expiry.
  if (!status.ok() && !absl::IsUnauthenticated(status)) {
    warn_hourly(absl::StrCat(status.message(), ". Still using ", own->holder.in_words(), ", which is valid until ", end,
                             ". A restart would not keep it"));
  }
  if (own->holder.serial != before->holder.serial)
    log().info("now using {}, which expires at {}", own->holder.in_words(), end);
  if (!replaces_authority(*before, *own)) return;
  log().warn("the authority was replaced, so the connections with its certificates end");
  // A new authority means a new folder, which counts its revocations from 0. So its list replaces the old one.
  const auto names = folder_.revoked();
  if (!names.ok()) return;
  {
    const detail::MutexLock lock(mutex_);
    revoked_ = *names;
  }
  credentials_.set_revoked(*names);
  options_.revoked(*names);
}

void AccessFolderWatcher::read_certificates() {
  read_own_file();
  const std::shared_ptr<const proto_access::Access> own = credentials_.access();
  for (const std::string& warning : folder_.exposed_keys()) {
    // The credentials have already logged their own warning.
    if (warning != own->warning) warn_hourly(warning);
  }
  in_folder_ = {own->holder};
  for (const auto& [path, file] : folder_.files()) {
    if (file.ok()) in_folder_.push_back(file->holder);
  }
}

// Warns of certificates that expire soon, and of signs that revoked.txt is out of date. The generation of a certificate
// says how often its name had been revoked when it was issued, so the file must have at least that count.
void AccessFolderWatcher::check_expiry() {
  std::map<std::pair<std::string, proto_access::Role>, proto_access::Holder> first_to_expire;
  const proto_access::Revoked ended = revoked();
  const auto has_file = [&](const proto_access::Holder& holder) {
    return std::ranges::any_of(in_folder_, [&](const proto_access::Holder& each) {
      return each.name == holder.name && each.generation == holder.generation;
    });
  };
  // First compare the certificates of the files and of the open connections with the revocations.
  for (const auto& holders : {in_folder_, options_.connected()}) {
    for (const proto_access::Holder& holder : holders) {
      if (is_revoked(holder, ended)) continue;
      if (holder.generation > ended.count(holder.name)) {
        warn_hourly(absl::StrCat("revoked.txt is older than ", holder.in_words(),
                                 ", so earlier certificates of this name are accepted again. Add the line \"",
                                 holder.generation, " ", holder.name, "\""));
      } else if (holder.generation > 0 && !has_file(holder) && folder_.can_issue()) {
        warn_hourly(
            absl::StrCat(holder.in_words(),
                         " is connected. It is newer than the revocations of its name, but the "
                         "folder has no file for it. If the folder is from a backup, run `penstock access revoke ",
                         holder.name, "` again"));
      }
      proto_access::Holder& first = first_to_expire.try_emplace({holder.name, holder.role}, holder).first->second;
      if (holder.expires < first.expires) first = holder;
    }
  }
  // Then warn of those that expire soon, and store the list for the dashboard.
  const proto_access::WallTime now = proto_access::wall_now();
  std::vector<CertificateSnapshot> shown;
  for (const auto& [key, holder] : first_to_expire) {
    shown.push_back({holder.name, name_of(holder.role), static_cast<double>((holder.expires - now).count()),
                     holder.expires_soon(now)});
    if (!shown.back().expires_soon) continue;
    warn_hourly(
        absl::StrCat("the certificate of \"", holder.name, "\" ", holder.expires < now ? "expired" : "expires", " at ",
                     proto_access::in_words(holder.expires),
                     ". Run `penstock access renew`, and copy the new access file to each machine that uses it"));
  }
  const detail::MutexLock lock(mutex_);
  certificates_ = std::move(shown);
}

// Logs a warning, unless the same text was logged within the last hour.
void AccessFolderWatcher::warn_hourly(const std::string& text) {
  const Clock::time_point now = Clock::now();
  std::erase_if(warned_, [&](const auto& each) { return each.second.next() <= now; });
  if (warned_.size() == kMaxWarningsPerHour) return;
  if (warned_.try_emplace(text, std::chrono::hours(1)).first->second.allows(now)) log().warn("{}", text);
}

proto_access::Revoked AccessFolderWatcher::revoked() const {
  const detail::MutexLock lock(mutex_);
  return revoked_;
}

std::string AccessFolderWatcher::metrics_token() const {
  const detail::MutexLock lock(mutex_);
  return metrics_token_;
}

LoginFolder AccessFolderWatcher::for_login() const {
  const auto secret = [this] {
    const auto own = credentials_.access();
    return own->key + own->authority;
  };
  return {.secret = secret,
          .has_revoked = [this](const proto_access::Holder& holder) { return credentials_.has_revoked(holder); },
          .metrics_token = [this] { return metrics_token(); }};
}

std::vector<CertificateSnapshot> AccessFolderWatcher::certificates() const {
  const detail::MutexLock lock(mutex_);
  return certificates_;
}

}  // namespace penstock::scheduler
