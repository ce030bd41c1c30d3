// Provides a thread for the requests of librdkafka that block, so that they do not hold up the loop. The Inspector and
// the PartitionFinder each have one.
#pragma once

#include <condition_variable>
#include <functional>
#include <thread>

#include "penstock/detail/mutex.hpp"
#include "penstock/loop.hpp"

namespace penstock::kafka {

// Runs one function that sleeps in pause() between its requests. Other threads can wake or stop it. The destructor
// joins the thread, so declare the object after the members that the function uses.
class LookupThread {
 public:
  LookupThread() = default;
  ~LookupThread();  // waits for a request in flight
  LookupThread(const LookupThread&) = delete;
  LookupThread& operator=(const LookupThread&) = delete;

  // Starts the thread. The function must return when pause() returns false.
  void start(std::function<void()> function);
  // Asks the function to return. Returns false if it still runs after `patience`.
  bool stop(Duration patience);
  // Ends the current or the next pause early.
  void wake();

  // The thread's function calls this to sleep. Returns false after stop().
  bool pause(Duration time);
  bool is_stopping();

 private:
  detail::Mutex mutex_;
  std::condition_variable changed_;
  bool is_woken_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool is_stopping_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool has_ended_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace penstock::kafka
