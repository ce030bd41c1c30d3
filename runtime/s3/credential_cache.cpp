#include "runtime/s3/credential_cache.hpp"

#include <algorithm>
#include <ctime>
#include <exception>
#include <limits>

#include "runtime/s3/credential_chain.hpp"

namespace penstock::detail::s3 {
namespace {

constexpr std::int64_t kRenewalMarginSeconds = 300;
constexpr std::int64_t kRenewalPauseSeconds = 10;

}  // namespace

bool CredentialCache::is_valid() const {
  return current_ && (!current_->expires || std::time(nullptr) < *current_->expires);
}

void CredentialCache::keep(Credentials fresh) {
  const std::int64_t now = std::time(nullptr);
  if (!fresh.expires) {
    renew_at_ = std::numeric_limits<std::int64_t>::max();
  } else if (*fresh.expires > now) {
    renew_at_ = *fresh.expires - std::min(kRenewalMarginSeconds, (*fresh.expires - now) / 2);
  } else {
    // Our clock may be wrong, so the server decides whether these credentials are valid.
    fresh.expires = renew_at_ = now + kRenewalPauseSeconds;
  }
  current_ = std::make_shared<const Credentials>(std::move(fresh));
}

std::shared_ptr<const Credentials> CredentialCache::get(const std::stop_token& stop) {
  UniqueLock lock(mutex_);
  while (is_fetching_ && !is_valid()) {
    const std::uint64_t seen = fetches_;
    fetched_.wait(lock.native(), stop, [&] {
      mutex_.assume_held();
      return fetches_ != seen;
    });
    check_stop(stop);
    if (outage_) throw Unavailable(*outage_);
  }
  if (is_fetching_ || (is_valid() && std::time(nullptr) < renew_at_)) return current_;

  is_fetching_ = true;
  lock.unlock();
  Credentials fresh;
  std::exception_ptr failure;
  std::optional<std::string> outage;
  try {
    fresh = find_credentials({settings_, http_, stop});
  } catch (const std::exception& error) {
    failure = std::current_exception();
    if (is_outage(failure) && !stop.stop_requested()) outage = error.what();
  }
  lock.lock();
  is_fetching_ = false;
  outage_ = std::move(outage);
  ++fetches_;
  fetched_.notify_all();

  if (!failure) {
    keep(std::move(fresh));
  } else if (is_valid()) {
    renew_at_ = std::time(nullptr) + kRenewalPauseSeconds;
  } else {
    std::rethrow_exception(failure);
  }
  return current_;
}

void CredentialCache::forget(const std::shared_ptr<const Credentials>& refused) {
  const MutexLock lock(mutex_);
  if (current_ == refused) current_.reset();
}

}  // namespace penstock::detail::s3
