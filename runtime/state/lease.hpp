// With a state in PostgreSQL, one copy of a program runs a shard, and others wait as standbys. The running copy holds a
// lock on the server. If that copy is cut off, a standby takes over, and the old copy must stop writing output although
// nobody can tell it so. A Lease is the right to write output for a limited time. The store of the state renews it, and
// sinks check it before they write.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <exception>
#include <functional>
#include <string>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"
#include "runtime/graph/errors/shard_replaced.hpp"

namespace penstock::detail {

// A lease is held, in doubt, or lost. The store renews it while it has the lock on the server. Without a renewal, the
// lease expires and is in doubt, before the server gives the lock to another copy. A later renewal ends a doubt, but a
// loss is final. The class is thread-safe.
class Lease {
 public:
  Lease() = default;
  ~Lease();
  Lease(const Lease&) = delete;
  Lease& operator=(const Lease&) = delete;

  // ---- for sinks ----
  // This check is cheap enough for each element. Unlike confirm() and wait(), it does not notice at once that the
  // server has closed the connection.
  bool is_held() const { return now() < until_.load(std::memory_order_relaxed); }
  // Throws Unavailable while the lease is in doubt, and Error if it is lost.
  void confirm() const;
  // Blocks while the lease is in doubt. Returns false if it is lost.
  bool wait() const;
  // Returns why the lease is lost, or an empty text.
  std::string loss() const;
  // Returns the loss as an Unavailable, or as a ShardReplaced if the number of shards has changed.
  std::exception_ptr error() const;

  // ---- for persist() ----
  // Returns why the lease is not held, or an empty text.
  std::string problem() const;
  // Returns the facts about the copies of the program that the store has passed to set_report().
  CopiesReport report() const;
  // `notice` runs in each lose(), and must not block.
  void when_lost(std::function<void()> notice);
  // Notes that the program ends, so that the store does not wait out an outage.
  void hurry() { is_hurried_ = true; }
  bool is_hurried() const { return is_hurried_; }
  // Counts the successful snapshots, including those that had no changes to write.
  void note_saved() { ++saved_; }
  std::uint64_t saved() const { return saved_; }

  // ---- for the store ----
  // Reads a steady clock that may be 10 ms behind.
  static std::chrono::nanoseconds now();
  // Gives the lease the socket of the store's connection, because the lock lasts only while that socket is connected.
  void attach(int socket);
  // Makes the lease held until this time of now(), unless it is lost.
  void renew(std::chrono::nanoseconds until);
  // Puts the lease in doubt, and releases the socket.
  void doubt(const std::string& why);
  // Ends the lease for good. If it is lost already, it keeps the first reason.
  void lose(const std::string& why, bool is_resharded = false);
  void set_report(CopiesReport report);

 private:
  // Returns whether the lease is held, and the server has not closed the socket.
  bool is_certain() const PENSTOCK_REQUIRES(mutex_);

  // The lease is held until this time of now(). It is 0 after doubt() or lose().
  std::atomic<std::chrono::nanoseconds> until_{};
  std::atomic<bool> is_hurried_{false};
  std::atomic<std::uint64_t> saved_{0};
  mutable Mutex mutex_;
  mutable std::condition_variable changed_;
  int socket_ PENSTOCK_GUARDED_BY(mutex_) = -1;
  std::string loss_ PENSTOCK_GUARDED_BY(mutex_);
  bool is_resharded_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::string doubt_ PENSTOCK_GUARDED_BY(mutex_);
  CopiesReport report_ PENSTOCK_GUARDED_BY(mutex_);
  std::function<void()> when_lost_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
