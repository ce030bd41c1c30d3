// Lets a few threads take the indexes of a loop in turn.
#include "runtime/files/parallel_calls.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <exception>
#include <system_error>
#include <thread>
#include <vector>

#include "penstock/detail/mutex.hpp"

namespace penstock::detail {

void for_each_in_parallel(std::size_t count, std::size_t most_threads, const std::stop_token& stop,
                          absl::FunctionRef<void(std::size_t, const std::stop_token&)> each) {
  std::stop_source end;
  const std::stop_callback forward(stop, [&] { end.request_stop(); });
  std::atomic<std::size_t> next = 0;
  std::atomic<bool> has_failed = false;
  std::exception_ptr first_failure;
  const auto serve = [&] {
    try {
      for (std::size_t index = next++; index < count && !has_failed; index = next++) each(index, end.get_token());
    } catch (...) {
      if (!has_failed.exchange(true)) first_failure = std::current_exception();
      end.request_stop();
    }
  };
  std::vector<std::jthread> threads;
  try {
    while (threads.size() + 1 < std::min(most_threads, count)) threads.emplace_back(serve);
  } catch (const std::system_error&) {
    // The other threads make the remaining calls.
  }
  serve();
  threads.clear();
  if (first_failure) std::rethrow_exception(first_failure);
}

void for_each_in_parallel(std::size_t count, std::size_t most_threads, absl::FunctionRef<void(std::size_t)> each) {
  for_each_in_parallel(count, most_threads, {},
                       [each](std::size_t index, const std::stop_token& /*stop*/) { each(index); });
}

void pause_for(std::chrono::nanoseconds time, const std::stop_token& stop) {
  Mutex mutex;
  UniqueLock lock(mutex);
  std::condition_variable_any().wait_for(lock.native(), stop, time, [] { return false; });
}

}  // namespace penstock::detail
