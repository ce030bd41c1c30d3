// The threads that run users' functions. Heartbeats and the network use other threads.
//
// Before a function runs, stored values are inserted into its input. After it has run, a large result is stored on this
// worker. An exception becomes a failure. If a task waits for others that it has submitted, another thread runs in the
// meantime.
//
// A thread cannot be killed. stop() waits for running functions until its deadline. After that they continue, and each
// thread keeps the objects that it needs until its function returns.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "proto/access/credentials.hpp"
#include "worker/driver.hpp"
#include "worker/system/black_box.hpp"

namespace penstock::proto_channel {
class InProcessChannel;
}

namespace penstock::worker {

class InputAssembler;

// The name of the worker, for errors, and how its tasks can reach the scheduler.
struct WorkerAddress {
  std::string worker;     // the worker's name
  std::string scheduler;  // host:port
  proto_access::Credentials credentials;
  std::shared_ptr<proto_channel::InProcessChannel> channel;  // used instead of the address; can be null
  std::string task_key = {};                                 // as in Identity
  proto_resources::Units units = {};                         // the same
  std::string tenant = {};                                   // the same
};

class Executor {
 public:
  // Starts the threads. `black_box` can be null. `openmp_threads` is as in WorkerParts.
  Executor(std::shared_ptr<Driver> driver, std::shared_ptr<InputAssembler> inputs, std::uint32_t threads,
           WorkerAddress address, std::shared_ptr<BlackBox> black_box, unsigned openmp_threads = 0);
  // Stops the threads, without waiting for running functions.
  ~Executor();
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  // Starts no more tasks and waits for the threads, and for the destructors of their thread_local objects. Returns false if a function still runs.
  bool stop(std::chrono::steady_clock::time_point deadline);

 private:
  struct Threads;
  class Thread;
  std::shared_ptr<Threads> threads_;
};

}  // namespace penstock::worker
