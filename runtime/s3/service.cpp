#include "runtime/s3/service.hpp"

#include <unistd.h>

#include <atomic>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "penstock/detail/warning_limit.hpp"
#include "penstock/log.hpp"
#include "penstock/reconnect.hpp"
#include "runtime/files/parallel_calls.hpp"
#include "runtime/s3/credential_cache.hpp"
#include "runtime/s3/settings.hpp"

namespace penstock::detail::s3 {
namespace {

constexpr std::chrono::seconds kQuietRetryTime{3};
constexpr std::chrono::milliseconds kFirstBackoff{100};
constexpr std::chrono::milliseconds kLongestBackoff{3000};
constexpr std::size_t kMostBucketRegions = 1000;
constexpr int kMostRenewals = 3;

// The settings, connections and credentials of one process. It is thread-safe, and never destroyed.
class Service {
 public:
  // The child of a fork() gets a new service. It must neither use nor close the connections of its parent, and other
  // threads may have held the locks.
  static Service& of_process() {
    static constinit std::atomic<Service*> latest{nullptr};
    Service* known = latest;
    if (known != nullptr && known->process_ == ::getpid()) return *known;
    auto fresh = std::make_unique<Service>();
    fresh->inherited_ = known;
    return latest.compare_exchange_strong(known, fresh.get()) ? *fresh.release() : *known;
  }

  const Settings& settings() const { return settings_; }

  void retry(const Call& call, const ObjectName& name, const std::stop_token& stop, Acceptor accept) {
    std::chrono::steady_clock::time_point deadline;
    Backoff backoff({.first_pause = kFirstBackoff, .longest_pause = kLongestBackoff});
    for (int attempts = 1;; ++attempts) {
      check_stop(stop);
      try {
        return attempt(call, name, stop, accept);
      } catch (const DiskError&) {
        throw;
      } catch (const Unavailable& error) {
        check_stop(stop);
        const auto now = std::chrono::steady_clock::now();
        if (attempts == 1) deadline = now + timeouts.retries;
        if (settings_.max_attempts() == 0 ? now >= deadline : attempts == settings_.max_attempts()) {
          throw Unavailable(error.what() + (attempts == 1 ? "" : " (" + std::to_string(attempts) + " attempts)"));
        }
        if (now >= deadline - timeouts.retries + kQuietRetryTime && retry_warnings_.allows(now))
          log(LogLevel::kWarning, "s3", printable(std::string("a request is being retried: ") + error.what()));
      }
      pause_for(backoff.next(), stop);
    }
  }

 private:
  // The renewals are counted here, because a caller that waits for the end of an outage would repeat them without end.
  void attempt(const Call& call, const ObjectName& name, const std::stop_token& stop, Acceptor accept) {
    auto credentials = credentials_.get(stop);
    for (int renewals = 0;; pause_for(kFirstBackoff * renewals++, stop)) {
      std::string region = region_of(name.bucket);
      Answer answer = send(call, name, region, *credentials, stop);
      if (const auto other = answer.expected_region(); !settings_.has_region() && !other.empty() && other != region) {
        region = other;
        remember_region(name.bucket, region);
        answer = send(call, name, region, *credentials, stop);
      }
      if (accept(answer)) return;

      const std::string text = answer.explanation(*credentials, region, call.permission);
      if (!answer.refuses_credentials()) {
        // A proxy answers 404 without a code while it has no server. A failure after a 200 is the server's own.
        const std::string code = answer.code();
        if (answer.may_pass() || (answer.status == 404 && code.empty()) ||
            (answer.is_success() && code != "AccessDenied"))
          throw Unavailable(text);
        throw Error(text);
      }
      // The keys in a file may have been rotated, and MinIO forgets a temporary key when it expires.
      credentials_.forget(credentials);
      if (renewals == kMostRenewals) throw Error(text);
      const auto refused = std::exchange(credentials, credentials_.get(stop));
      if (credentials->key != refused->key || credentials->secret != refused->secret ||
          credentials->token != refused->token)
        continue;
      // Another program may be late with the renewal of a token.
      if (answer.is_expired_token() && !refused->has_fixed_token) throw Unavailable(text);
      throw Error(text);
    }
  }

  Answer send(const Call& call, const ObjectName& name, const std::string& region, const Credentials& credentials,
              const std::stop_token& stop) {
    HttpRequest request = call.request;
    request.url = settings_.url_of(name, region) + (call.query.empty() ? "" : "?" + query_text(call.query));
    request.signer = &credentials;
    request.region = region;
    request.service = "s3";
    Answer answer(http_.send(request, stop));
    const bool is_missing = answer.status == 404 && !answer.header("x-amz-request-id").empty();
    if (request.method != "HEAD" || answer.status / 100 != 4 || is_missing || answer.may_pass()) return answer;

    // An answer to HEAD has no body, so a GET of one byte asks for the cause.
    char byte = 0;
    request.method = "GET";
    request.headers.emplace_back("Range: bytes=0-0");
    request.into = {&byte, 1};
    Answer cause(http_.send(request, stop));
    if (cause.is_success() || cause.status == 416)
      refuse_answer("is " + answer.summary({}) + " for HEAD, but not for GET");
    return cause;
  }

  std::string region_of(const std::string& bucket) {
    const MutexLock lock(mutex_);
    const auto found = regions_.find(bucket);
    return found == regions_.end() ? settings_.region() : found->second;
  }

  void remember_region(const std::string& bucket, const std::string& region) {
    const MutexLock lock(mutex_);
    if (regions_.size() == kMostBucketRegions) regions_.clear();
    regions_[bucket] = region;
  }

  const pid_t process_ = ::getpid();
  const Service* inherited_ = nullptr;  // This keeps the parent's service reachable for leak checkers.
  const Settings settings_;
  Http http_{settings_.ca_bundle()};
  CredentialCache credentials_{settings_, http_};
  WarningLimit retry_warnings_{std::chrono::minutes{1}};  // Many requests meet the same outage.
  Mutex mutex_;
  std::map<std::string, std::string> regions_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace

void perform(const Call& call, const std::stop_token& stop, Acceptor accept) {
  const auto message = [&](const Error& error) {
    return printable(std::string("cannot ") + call.action + " '" + call.path + "': " + error.what());
  };
  try {
    ObjectName name(call.path);
    // Without a key, a request would act on the bucket, and could delete it.
    if (name.bucket.empty() || (name.key.empty() && !call.is_for_bucket))
      throw Error("the path must have the form s3://bucket/key");
    if (call.is_for_bucket) name.key.clear();
    Service::of_process().retry(call, name, stop, accept);
  } catch (const DiskError&) {
    throw;
  } catch (const Unavailable& error) {
    throw Unavailable(message(error));
  } catch (const Error& error) {
    throw Error(message(error));
  }
}

bool is_server_of_aws() { return Service::of_process().settings().is_aws(); }

}  // namespace penstock::detail::s3
