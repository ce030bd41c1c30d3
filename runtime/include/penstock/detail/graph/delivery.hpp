// Tracks one emit() until its element has been delivered.
#pragma once

#include <atomic>
#include <exception>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/graph/stamp.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/owned.hpp"

namespace penstock::detail {

// Each emit() creates a Delivery on its stack and passes it down the graph by reference. A node that stores the element
// calls hold() and destroys the result when the element has left. Until then the emit() waits. Nothing is allocated
// unless a node holds the element or fails.
//
// hold(), fail() and the destructor are thread-safe.
class Delivery {
 public:
  using Done = absl::AnyInvocable<void(std::exception_ptr)>;

  Delivery() = default;
  // The delivery of an element that has this stamp or token.
  explicit Delivery(Stamp stamp) : token_(std::move(stamp.token)), time_(stamp.time), partition_(stamp.partition) {}
  Delivery(Delivery&& other) noexcept
      : state_(std::exchange(other.state_, nullptr)),
        token_(std::move(other.token_)),
        time_(other.time_),
        partition_(other.partition_) {}
  Delivery& operator=(Delivery&& other) noexcept {
    if (this != &other) {
      if (state_ != nullptr || token_) release();
      state_ = std::exchange(other.state_, nullptr);
      token_ = std::move(other.token_);
      time_ = other.time_;
      partition_ = other.partition_;
    }
    return *this;
  }
  [[gnu::always_inline]] ~Delivery() {
    if (state_ != nullptr || token_) [[unlikely]]
      release();
  }

  // Returns another delivery for the same emit(), which waits until it is destroyed. It also holds the element's token.
  Delivery hold();

  // The token of the element; usually empty.
  const Token& token() const { return token_; }
  // kUntimed unless an event_time() is upstream.
  EventNanos event_time() const { return time_; }
  std::uint64_t partition() const { return partition_in(partition_); }
  // It includes the partition, and is only that unless is_origin().
  OriginId origin() const { return partition_; }
  void set_origin(OriginId origin) { partition_ = origin; }
  Stamp stamp() const { return {token_, time_, partition_}; }

  // Stores the error for the emit() to throw. Only the first error counts.
  void fail(std::exception_ptr error);

  // Equal for all deliveries of one emit() that exist at the same time.
  const void* id() const {
    return state_ != nullptr ? static_cast<const void*>(state_) : static_cast<const void*>(this);
  }

  // The result expires when the emit() is complete. Requires !immediate(). Call it only on the graph's loop.
  std::weak_ptr<void> watch();

  // Whether the delivery is complete: no node has ever held it, and no round is left.
  bool immediate() const {
    return state_ == nullptr || (!state_->held.load(std::memory_order_relaxed) && !state_->rounds);
  }
  [[gnu::always_inline]] bool immediate_success() const { return state_ == nullptr; }
  // Requires immediate(), so no other thread has the state and no lock is needed.
  std::exception_ptr take_error() PENSTOCK_NOT_ANALYSED {
    return state_ == nullptr ? nullptr : std::exchange(state_->error, nullptr);
  }

  // Ends this delivery and calls done(error) when all holds have ended: either immediately, or later on the thread that
  // ends the last one. `error` is the first error or null. An immediate call does not convert `done` to Done, which may
  // allocate.
  template <class Function>
  void finish(Function done) && {
    run_rounds();
    if (immediate()) {
      auto error = take_error();
      release();
      return done(std::move(error));
    }
    state_->done = std::move(done);  // written before release(), which publishes it
    release();
  }

  // ---- for cycles; see push_in_next_round() ----
  // Calls `push` after the current round of deliveries. Used in graphs without a loop, on the emitting thread.
  using Push = absl::AnyInvocable<void(Delivery&)>;
  void add_round(Push push);
  // Runs all rounds, including those added meanwhile. emit() calls it before it waits.
  void run_rounds() {
    if (state_ != nullptr && state_->rounds) [[unlikely]]
      run_all_rounds();
  }
  // Whether this element, or one that it was made from, has gone through a cycle of a graph with a loop.
  bool came_round() const { return state_ != nullptr && state_->came_round.load(std::memory_order_relaxed); }
  Delivery hold_for_next_round() {
    Delivery held = hold();
    state_->came_round.store(true, std::memory_order_relaxed);
    return held;
  }

 private:
  struct Rounds;
  struct State {
    std::atomic<int> holders{1};
    std::atomic<bool> held{false};  // whether any node has ever held it
    std::atomic<bool> came_round{false};
    Mutex mutex;
    std::exception_ptr error PENSTOCK_GUARDED_BY(mutex);
    Done done;
    std::shared_ptr<void> watched;
    Owned<Rounds> rounds;  // used on the emitting thread only; usually null
  };

  void run_all_rounds();

  // Releases the token first, so that it is released when the emit() returns. The last holder needs no lock.
  void release() PENSTOCK_NOT_ANALYSED;

  friend class WithToken;
  friend class WithTime;

  State* state_ = nullptr;  // usually null, so that one comparison is enough for success
  Token token_;
  EventNanos time_ = kUntimed;
  std::uint64_t partition_ = 0;
};

// Replaces the token of a delivery while this object exists, for example with the joined token of a window.
class WithToken {
 public:
  WithToken(Delivery& delivery, Token token)
      : delivery_(delivery), before_(std::exchange(delivery.token_, std::move(token))) {}
  ~WithToken() { delivery_.token_ = std::move(before_); }
  WithToken(const WithToken&) = delete;
  WithToken& operator=(const WithToken&) = delete;

 private:
  Delivery& delivery_;
  Token before_;
};

// The same for the time and the partition.
class WithTime {
 public:
  WithTime(Delivery& delivery, EventNanos time, std::uint64_t partition = 0)
      : delivery_(delivery), time_(delivery.time_), partition_(delivery.partition_) {
    delivery.time_ = time;
    delivery.partition_ = partition;
  }
  ~WithTime() {
    delivery_.time_ = time_;
    delivery_.partition_ = partition_;
  }
  WithTime(const WithTime&) = delete;
  WithTime& operator=(const WithTime&) = delete;

 private:
  Delivery& delivery_;
  const EventNanos time_;
  const std::uint64_t partition_;
};

// The same for the whole stamp, of an element that a node has stored.
class WithStamp : WithToken, WithTime {
 public:
  WithStamp(Delivery& delivery, Stamp stamp)
      : WithToken(delivery, std::move(stamp.token)), WithTime(delivery, stamp.time, stamp.partition) {}
};

}  // namespace penstock::detail
