// Queue<T>: a bounded queue that passes elements from any number of threads to a stream.
//
// from_queue() emits the elements of the queue. They stay in the queue while the source is stopped.
//
// Errors: push() and try_push() throw ClosedError after close(). push() also throws ClosedError if the queue is full
// and all streams downstream of its source have ended.
//
// Thread safety: all functions may be called from any thread. push() blocks while the queue is full. Do not call it on
// the thread of the loop that the source runs on, because that thread empties the queue.
//
// Example:
//
//   auto queue = std::make_shared<penstock::Queue<Order>>(1000);
//   auto orders = penstock::from_queue(queue);
//   orders.map(f).sink(g);
//   orders.start();
//   queue->push(order);       // from any thread; blocks while the queue holds 1000 orders
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <optional>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"
#include "penstock/size.hpp"
#include "penstock/token.hpp"

namespace penstock {

// A bounded, thread-safe queue that from_queue() reads.
template <class T>
class Queue {
 public:
  // An element with its token.
  struct Item {
    T value;
    Token token;
  };

  // capacity: the number of elements that the queue holds at most. At least 1, else Error is thrown.
  explicit Queue(Size capacity) : capacity_(capacity.at_least(1, "Queue(): capacity")) {}

  // Adds an element. Blocks while the queue is full. Throws ClosedError after close(), or if nothing will empty the
  // full queue because all streams downstream of its source have ended.
  void push(T value, Token token = {}) {
    detail::UniqueLock lock(mutex_);
    while (!closed_ && !given_up_ && items_.size() >= capacity_) not_full_.wait(lock.native());
    if (closed_) throw ClosedError("push() on a closed queue");
    if (items_.size() >= capacity_) {
      throw ClosedError("push() on a full queue whose source has stopped: all streams downstream have ended");
    }
    auto listener = put(std::move(value), std::move(token));
    lock.unlock();
    if (listener) listener();
  }

  // Adds an element and returns true, or returns false if the queue is full; `value` is then unchanged. Does not block.
  // Throws ClosedError after close().
  bool try_push(T& value, Token token = {}) {
    detail::UniqueLock lock(mutex_);
    if (closed_) throw ClosedError("try_push() on a closed queue");
    if (items_.size() >= capacity_) return false;
    auto listener = put(std::move(value), std::move(token));
    lock.unlock();
    if (listener) listener();
    return true;
  }
  // The same for a temporary value or std::move(x). x is moved only if true is returned.
  bool try_push(T&& value, Token token = {}) { return try_push(value, std::move(token)); }

  // Ends the stream after the elements that are still in the queue.
  void close() {
    detail::UniqueLock lock(mutex_);
    closed_ = true;
    not_full_.notify_all();
    auto listener = std::exchange(listener_, nullptr);
    lock.unlock();
    if (listener) listener();
  }

  // The number of elements in the queue.
  std::size_t size() const {
    const detail::MutexLock lock(mutex_);
    return items_.size();
  }

  // ---- for from_queue() ----
  std::optional<Item> try_pop() {
    const detail::MutexLock lock(mutex_);
    if (items_.empty()) return std::nullopt;
    std::optional<Item> item(std::move(items_.front()));
    items_.pop_front();
    not_full_.notify_one();
    return item;
  }
  // Whether all streams downstream have ended, so that nothing empties the queue.
  void set_given_up(bool given_up) {
    const detail::MutexLock lock(mutex_);
    given_up_ = given_up;
    not_full_.notify_all();
  }
  // Whether the queue is closed and empty.
  bool at_end() const {
    const detail::MutexLock lock(mutex_);
    return closed_ && items_.empty();
  }
  // Calls `listener` once, on any thread, as soon as the queue has an element or is closed. That may be during this
  // call. Replaces an earlier listener.
  void when_ready(absl::AnyInvocable<void()> listener) {
    detail::UniqueLock lock(mutex_);
    listener_ = std::move(listener);
    if (!closed_ && items_.empty()) return;
    auto due = std::exchange(listener_, nullptr);
    lock.unlock();
    if (due) due();
  }

 private:
  // Returns the listener, which must be called without the lock.
  absl::AnyInvocable<void()> put(T&& value, Token token) PENSTOCK_REQUIRES(mutex_) {
    items_.push_back({std::move(value), std::move(token)});
    return std::exchange(listener_, nullptr);
  }

  const std::size_t capacity_;
  mutable detail::Mutex mutex_;
  std::condition_variable not_full_;
  std::deque<Item> items_ PENSTOCK_GUARDED_BY(mutex_);
  bool closed_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool given_up_ PENSTOCK_GUARDED_BY(mutex_) = false;
  absl::AnyInvocable<void()> listener_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock
