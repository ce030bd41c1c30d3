// Asks tasks to stop, on a separate thread, because this runs users' callbacks, which may block.
#pragma once

#include <condition_variable>
#include <memory>
#include <stop_token>
#include <utility>
#include <vector>

#include "penstock/detail/mutex.hpp"

namespace penstock::worker {

// Thread-safe. The destructor does not wait for callbacks.
class StopRequests {
 public:
  StopRequests() = default;
  ~StopRequests();
  StopRequests(const StopRequests&) = delete;
  StopRequests& operator=(const StopRequests&) = delete;

  void add(std::vector<std::stop_source> sources);

 private:
  struct Shared {
    detail::Mutex mutex;
    std::condition_variable changed;
    std::vector<std::stop_source> waiting PENSTOCK_GUARDED_BY(mutex);
    bool started PENSTOCK_GUARDED_BY(mutex) = false;
    bool over PENSTOCK_GUARDED_BY(mutex) = false;
  };
  static void run(Shared& shared);

  const std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
};

}  // namespace penstock::worker
