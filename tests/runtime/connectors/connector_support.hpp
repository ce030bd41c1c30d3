// Shared code for the tests of all connectors: waiting for a condition, collecting elements, and blocking a stream.
#pragma once

#include <asio/steady_timer.hpp>
#include <asio/this_coro.hpp>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "tests/runtime/stream_support.hpp"

namespace penstock::testing {

// Waits until the condition is true. Returns false after the deadline.
template <class Condition>
bool eventually(Condition condition) {
  const auto deadline = std::chrono::steady_clock::now() + kDeadline;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::sleep_for(5ms);
  }
  return true;
}

// Returns whether the condition stays true for this time.
template <class Condition>
bool stays(Condition condition, std::chrono::milliseconds time = 500ms) {
  const auto end = std::chrono::steady_clock::now() + time;
  while (std::chrono::steady_clock::now() < end) {
    if (!condition()) return false;
    std::this_thread::sleep_for(5ms);
  }
  return true;
}

// Collects values from other threads, in order.
template <class T>
class Inbox {
 public:
  void add(T value) {
    std::lock_guard lock(mutex_);
    values_.push_back(std::move(value));
    changed_.notify_all();
  }
  // Returns a function that adds values. The inbox must outlive it.
  auto note() {
    return [this](const T& value) { add(value); };
  }

  // Removes and returns the first value. Throws if none arrives in time.
  T next() {
    std::unique_lock lock(mutex_);
    if (!changed_.wait_for(lock, kDeadline, [this] { return !values_.empty(); })) {
      throw std::runtime_error("no value arrived in time");
    }
    T value = std::move(values_.front());
    values_.pop_front();
    return value;
  }
  std::vector<T> next(std::size_t count) {
    std::vector<T> values;
    while (values.size() < count) values.push_back(next());
    return values;
  }

  // These wait for values, and return false after the deadline.
  bool has(std::size_t count) {
    return is([count](const auto& values) { return values.size() >= count; });
  }
  bool is(const std::function<bool(const std::deque<T>&)>& condition) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, kDeadline, [&] { return condition(values_); });
  }

  std::vector<T> values() const {
    std::lock_guard lock(mutex_);
    return {values_.begin(), values_.end()};
  }
  std::size_t size() const {
    std::lock_guard lock(mutex_);
    return values_.size();
  }

 private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<T> values_;
};

// Blocks awaitable functions while it is closed.
class Valve {
 public:
  explicit Valve(bool open) : open_(open) {}

  void shut() { open_ = false; }
  void open() { open_ = true; }
  asio::awaitable<void> pass() {
    ++arrived_;
    asio::steady_timer timer(co_await asio::this_coro::executor);
    while (!open_) {
      timer.expires_after(2ms);
      co_await timer.async_wait(asio::use_awaitable);
    }
  }
  int arrived() const { return arrived_; }

 private:
  std::atomic<bool> open_;
  std::atomic<int> arrived_{0};
};

inline std::vector<std::string> numbers(int from, int to) {
  std::vector<std::string> all;
  for (int x = from; x < to; ++x) all.push_back(std::to_string(x));
  return all;
}

}  // namespace penstock::testing
