// An admin can renew and revoke certificates while the scheduler runs, with `penstock access`. These commands only
// change the files of the access folder (folder.hpp). The scheduler uses an AccessFolderWatcher to apply such changes
// without a restart, and to warn before a certificate expires.
#pragma once

#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "penstock/detail/warning_limit.hpp"
#include "proto/access/credentials.hpp"
#include "scheduler/access/folder.hpp"
#include "scheduler/dashboard/dashboard_login.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Polls the access folder, and keeps the scheduler's credentials, the revocations and the token for metrics up to date.
// If scheduler.json cannot be used, the last certificate stays in use. A revocation stays in force until the authority
// is replaced. The class is thread-safe.
class AccessFolderWatcher {
 public:
  struct Options {
    // It is called after each change of the revocations.
    std::function<void(const proto_access::Revoked&)> revoked;
    // It returns the certificates of the open calls.
    std::function<std::vector<proto_access::Holder>()> connected;
  };

  // Fails if the scheduler's certificate or the list of revoked names cannot be used.
  static absl::StatusOr<std::unique_ptr<AccessFolderWatcher>> open(AccessFolder folder, std::string token);
  ~AccessFolderWatcher() { stop(); }
  AccessFolderWatcher(const AccessFolderWatcher&) = delete;
  AccessFolderWatcher& operator=(const AccessFolderWatcher&) = delete;

  // Starts a thread that looks at the folder once a second. That thread calls the functions in `options` until stop()
  // returns.
  void start(Options options);
  void stop();

  const proto_access::Credentials& credentials() const { return credentials_; }
  proto_access::Revoked revoked() const;
  std::string metrics_token() const;
  // The watcher must outlive the result.
  LoginFolder for_login() const;
  // Returns the certificate that expires first for each name and role, for the dashboard.
  std::vector<CertificateSnapshot> certificates() const;

 private:
  using Clock = std::chrono::steady_clock;

  AccessFolderWatcher(AccessFolder folder, proto_access::Credentials credentials)
      : folder_(std::move(folder)), credentials_(std::move(credentials)) {}
  void look();
  void read_revoked();
  // Reads scheduler.json, which has the scheduler's own certificate.
  void read_own_file();
  void read_certificates();
  void check_expiry();
  void warn_hourly(const std::string& text);

  const AccessFolder folder_;
  const proto_access::Credentials credentials_;

  // After start(), only the watcher's thread uses the following members.
  Options options_;
  // It has the certificates of the files in the folder.
  std::vector<proto_access::Holder> in_folder_;
  // The certificates are read when the folder's modification time differs from this one, or at `read_again_at_`.
  std::filesystem::file_time_type folder_changed_;
  Clock::time_point read_again_at_;
  // It is set while scheduler.json cannot be used, so that this file is read each second.
  bool awaits_own_file_ = false;
  // It has the warnings of the last hour.
  std::map<std::string, detail::WarningLimit> warned_;

  mutable detail::Mutex mutex_;
  std::condition_variable stopped_;
  bool stopping_ PENSTOCK_GUARDED_BY(mutex_) = false;
  proto_access::Revoked revoked_ PENSTOCK_GUARDED_BY(mutex_);
  std::string metrics_token_ PENSTOCK_GUARDED_BY(mutex_);
  std::vector<CertificateSnapshot> certificates_ PENSTOCK_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace penstock::scheduler
