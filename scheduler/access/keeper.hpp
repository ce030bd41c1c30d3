// Follows the access folder while the scheduler runs: applies renewals and revocations, and warns before a certificate
// expires.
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
#include "proto/access/credentials.hpp"
#include "scheduler/access/folder.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

// Thread-safe.
class AccessKeeper {
 public:
  struct Options {
    std::function<void(const proto_access::Revoked&)> revoked;     // called after each change
    std::function<std::vector<proto_access::Holder>()> connected;  // returns the certificates of open calls
  };

  // Fails if the scheduler's certificate or the list of revoked names cannot be used.
  static absl::StatusOr<std::unique_ptr<AccessKeeper>> open(AccessFolder folder, std::string token);
  ~AccessKeeper() { stop(); }
  AccessKeeper(const AccessKeeper&) = delete;
  AccessKeeper& operator=(const AccessKeeper&) = delete;

  // Looks at the folder once a second, on a thread that calls the functions until stop() returns.
  void start(Options options);
  void stop();

  const proto_access::Credentials& credentials() const { return credentials_; }
  proto_access::Revoked revoked() const;
  std::string metrics_token() const;
  std::vector<CertificateSnapshot> certificates() const;

 private:
  using Clock = std::chrono::steady_clock;

  AccessKeeper(AccessFolder folder, proto_access::Credentials credentials)
      : folder_(std::move(folder)), credentials_(std::move(credentials)) {}
  void look();
  void read_revoked();
  void read_own_file();
  void read_certificates();
  void check_expiry();
  void warn_hourly(const std::string& text);

  const AccessFolder folder_;
  const proto_access::Credentials credentials_;

  // Of the thread:
  Options options_;
  std::vector<proto_access::Holder> in_folder_;
  std::filesystem::file_time_type folder_changed_;
  Clock::time_point read_again_at_;
  bool awaits_own_file_ = false;  // scheduler.json could not be used, so it is read each second
  std::map<std::string, Clock::time_point> warned_;

  mutable detail::Mutex mutex_;
  std::condition_variable stopped_;
  bool stopping_ PENSTOCK_GUARDED_BY(mutex_) = false;
  proto_access::Revoked revoked_ PENSTOCK_GUARDED_BY(mutex_);
  std::string metrics_token_ PENSTOCK_GUARDED_BY(mutex_);
  std::vector<CertificateSnapshot> certificates_ PENSTOCK_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace penstock::scheduler
