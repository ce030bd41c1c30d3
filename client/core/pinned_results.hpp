// The scheduler keeps a result until the client has acknowledged it. The client may also *pin* it there, so that tasks which
// the program submits later refer to the result, instead of carrying a copy each.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <unordered_map>
#include <utility>

#include "client/core/action.hpp"
#include "proto/gaps.hpp"
#include "proto/limits.hpp"

namespace penstock::client {

// Knows which results the scheduler has for this client in one session, and collects the changes for the next message. It
// unpins the results that were not used for the longest time.
class PinnedResults {
 public:
  static bool is_worth_pinning(std::size_t bytes) {
    return bytes >= proto_gaps::kLeastReferredBytes && bytes <= proto_limits::kMaxInlineBytes;
  }

  // Notes an outcome that the scheduler keeps until the next news.
  void acknowledge(std::uint64_t receipt, std::size_t bytes) {
    news_.acknowledged = receipt;
    unacknowledged_bytes_ += bytes + kOutcomeBytes;
  }

  // Pins a result of the outcome that has just arrived, if there is room.
  void pin(std::uint64_t key, std::size_t bytes, TimePoint now) {
    if (add({key, key, bytes, now})) news_.pinned.push_back(key);
  }

  // Returns the key with which a gap in the next message can refer to the value, or 0. Uploads the value if necessary.
  std::uint64_t refer_to(std::uint64_t key, const absl::Cord& value, TimePoint now) {
    if (key == 0 || !is_worth_pinning(value.size())) return 0;
    if (const auto found = by_key_.find(key); found != by_key_.end()) {
      pins_.splice(pins_.end(), pins_, found->second);
      pins_.back().used = now;
      return pins_.back().key_there;
    }
    // An upload gets a new key, because tasks that are about to be cancelled may still wait for the old one.
    if (!add({key, next_upload_, value.size(), now})) return 0;
    news_.uploaded.push_back({next_upload_, value});
    uploaded_bytes_ += value.size();
    return next_upload_++;
  }
  // Returns the size of the uploads in the next news.
  std::size_t uploaded_bytes() const { return uploaded_bytes_; }

  bool has_news(TimePoint now) const {
    return news_.acknowledged != 0 || !news_.uploaded.empty() || has_needless_pin(now);
  }
  // Other news wait for a message that is sent anyway, at the latest for a heartbeat.
  bool has_urgent_news() const { return unacknowledged_bytes_ > kMostUnacknowledgedBytes; }

  // Call it after the last task of a message.
  SendResultNews take_news(TimePoint now) {
    for (; has_needless_pin(now); pins_.pop_front()) {
      news_.unpinned.push_back(pins_.front().key_there);
      bytes_ -= pins_.front().bytes;
      by_key_.erase(pins_.front().key);
    }
    unacknowledged_bytes_ = uploaded_bytes_ = 0;
    return std::exchange(news_, {});
  }

 private:
  static constexpr std::size_t kMostUnacknowledgedBytes = std::size_t{1} << 20;
  static constexpr std::size_t kOutcomeBytes = 256;
  static constexpr Duration kLongestUnused = std::chrono::seconds(10);
  // The ids of tasks, which are the other keys, never reach this number.
  static constexpr std::uint64_t kFirstUpload = std::uint64_t{1} << 62;

  struct Pin {
    std::uint64_t key;  // as in Dependency
    std::uint64_t key_there;
    std::size_t bytes;
    TimePoint used;
  };

  bool add(const Pin& pin) {
    if (!is_worth_pinning(pin.bytes) || bytes_ + pin.bytes > proto_gaps::kMostPinnedBytes) return false;
    bytes_ += pin.bytes;
    by_key_[pin.key] = pins_.insert(pins_.end(), pin);
    return true;
  }
  // Half of the limit stays free for the pins of the next message.
  bool has_needless_pin(TimePoint now) const {
    return !pins_.empty() && (bytes_ > proto_gaps::kMostPinnedBytes / 2 || now - pins_.front().used > kLongestUnused);
  }

  std::list<Pin> pins_;  // The one that was used last comes last.
  std::unordered_map<std::uint64_t, std::list<Pin>::iterator> by_key_;
  std::size_t bytes_ = 0;
  std::size_t unacknowledged_bytes_ = 0;
  std::size_t uploaded_bytes_ = 0;
  std::uint64_t next_upload_ = kFirstUpload;
  SendResultNews news_;
};

}  // namespace penstock::client
