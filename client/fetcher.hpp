// Reads stored values from workers, on separate threads because this blocks.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "proto/values/value_reader.hpp"

namespace penstock::client {

// Thread-safe.
class Fetcher {
 public:
  using Done = std::function<void(absl::StatusOr<proto_values::Bytes>)>;

  static constexpr std::size_t kThreads = 4;  // started when needed

  explicit Fetcher(const proto_access::Credentials& credentials) : shared_(std::make_shared<Shared>(credentials)) {}
  // Unfinished reads end with CANCELLED.
  ~Fetcher() { stop(); }
  Fetcher(const Fetcher&) = delete;
  Fetcher& operator=(const Fetcher&) = delete;

  // Calls done() once, on one of the threads or on the calling thread.
  void read(v1::KeptValue value, Done done, proto_values::IsCutOff is_cut_off = {});
  // Stops the threads and waits for them, except for the calling one.
  void stop();

 private:
  struct Job {
    v1::KeptValue value;
    Done done;
    proto_values::IsCutOff is_cut_off;
  };
  struct Shared {
    explicit Shared(const proto_access::Credentials& credentials) : reader(credentials) {}
    proto_values::ValueReader reader;
    detail::Mutex mutex;
    std::condition_variable changed;
    std::deque<Job> jobs PENSTOCK_GUARDED_BY(mutex);
    std::size_t idle PENSTOCK_GUARDED_BY(mutex) = 0;  // threads
    bool stopped PENSTOCK_GUARDED_BY(mutex) = false;
  };

  static void run(Shared& shared);

  const std::shared_ptr<Shared> shared_;
  std::vector<std::thread> threads_ PENSTOCK_GUARDED_BY(shared_->mutex);
};

}  // namespace penstock::client
