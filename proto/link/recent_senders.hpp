// Tells a Poller (poller.hpp), which reads gRPC messages, whether they come from a few connections or from many.
//
// With a few connections, as in a series of round trips, the poller saves time by spinning for the next message instead
// of sleeping. With many, other threads need the cores more, so the poller stops spinning.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>

namespace penstock::proto_link {

// A ring of the last kFew different senders. It is not thread-safe.
class RecentSenders {
 public:
  static constexpr std::size_t kFew = 32;

  // Notes a message. `sender` is any address that identifies its connection. Returns true if the sender is not in the
  // ring and the ring is full, so that it evicts the oldest one.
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
