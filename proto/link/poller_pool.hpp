// Pollers for connections that may share a thread.
//
// gRPC lets one thread of the process wait for all sockets, and passes this role on after each message. With a thread for
// each of many connections, most of the time goes into waking them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "proto/link/poller.hpp"

namespace penstock::proto_link {

// Thread-safe. A poller ends with its last user.
class PollerPool {
 public:
  // `most` must be at least 1.
  explicit PollerPool(std::size_t most) : pollers_(most) {}

  // Starts another poller while there are fewer than `most`. Otherwise returns the last one.
  std::shared_ptr<Poller> take() {
    const detail::MutexLock lock(mutex_);
    std::weak_ptr<Poller>& place =
        *std::find_if(pollers_.begin(), pollers_.end() - 1, [](const auto& each) { return each.expired(); });
    std::shared_ptr<Poller> poller = place.lock();
    if (poller) return poller;
    poller = std::make_shared<Poller>();
    poller->start();
    place = poller;
    return poller;
  }

 private:
  detail::Mutex mutex_;
  std::vector<std::weak_ptr<Poller>> pollers_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::proto_link
