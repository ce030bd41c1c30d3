// Tells a poller whether its messages come from a few connections, as in a series of round trips, or from many.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>

namespace penstock::proto_link {

// A ring of the last kFew different senders. It is not thread-safe.
class RecentSenders {
 public:
  static constexpr std::size_t kFew = 32;

  // Notes a message. Returns whether its sender takes the place of another one, because there are more than kFew.
  bool displaces_another(const void* sender) {
    if (std::find(senders_.begin(), senders_.end(), sender) != senders_.end()) return false;
    const bool is_full = senders_[oldest_] != nullptr;
    senders_[oldest_] = sender;
    oldest_ = (oldest_ + 1) % kFew;
    return is_full;
  }

 private:
  std::array<const void*, kFew> senders_{};
  std::size_t oldest_ = 0;
};

}  // namespace penstock::proto_link
