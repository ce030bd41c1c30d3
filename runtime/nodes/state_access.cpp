// A node and its first reader must not miss each other. The node stores `unlocked_` and then loads `lock_`, while the
// reader stores `lock_` and then loads `unlocked_`. That needs a memory fence on both sides. To spare the node a fence
// for each element, the reader forces one on all threads, once, with membarrier(2).
#include "penstock/detail/nodes/state_access.hpp"

#include <linux/membarrier.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <chrono>
#include <mutex>
#include <thread>

#include "absl/functional/function_ref.h"
#include "penstock/detail/graph/waiter.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

// Counts the locks of nodes' states that this thread has. Only a thread that has one can be part of a deadlock.
thread_local int held_state_locks = 0;

// Makes the earlier stores of all threads visible. Without the system call, it waits far longer than a processor delays
// a store.
void fence_all_threads() {
  if (::syscall(SYS_membarrier, MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED, 0, 0) != 0 ||
      ::syscall(SYS_membarrier, MEMBARRIER_CMD_PRIVATE_EXPEDITED, 0, 0) != 0)
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
}

// Waits until is_free() returns true. Throws Error after a timeout, because the wait is then probably a deadlock.
void poll_for_states(absl::FunctionRef<bool()> is_free) {
  if (is_free()) return;
  const auto deadline = std::chrono::steady_clock::now() + patience.until_log.load();
  while (!is_free()) {
    if (std::chrono::steady_clock::now() > deadline) {
      throw Error(
          "states_of(): the function of the node does not return. If the functions of two nodes read each other's "
          "states, run both on one loop");
    }
    std::this_thread::sleep_for(std::chrono::microseconds{50});
  }
}

}  // namespace

// A recursive mutex that is fair between the node and its readers. A thread that already has the lock of another node
// polls with a timeout, because it could otherwise deadlock.
struct StateAccess::Lock {
  void take(bool may_deadlock) {
    if (owner.load(std::memory_order_relaxed) != this_thread()) {
      const auto acquire = [may_deadlock](std::mutex& mutex) {
        if (may_deadlock) {
          poll_for_states([&mutex] { return mutex.try_lock(); });
        } else {
          mutex.lock();
        }
      };
      acquire(next);
      const std::lock_guard is_next(next, std::adopt_lock);
      acquire(table);
      owner.store(this_thread(), std::memory_order_relaxed);
    }
    ++depth;
    ++held_state_locks;
  }

  // A waiting thread holds this mutex, so that a busy one cannot take `table` again and again.
  std::mutex next;
  std::mutex table;
  std::atomic<const void*> owner{nullptr};
  int depth = 0;         // It counts how often the owner has taken the lock.
  std::once_flag fence;  // share() forces the fence only once.
};

StateAccess::~StateAccess() { delete lock_.load(); }

void StateAccess::share() {
  if (lock_.load() == nullptr) {
    auto* const made = new Lock;
    if (Lock* none = nullptr; !lock_.compare_exchange_strong(none, made)) delete made;
  }
  std::call_once(lock_.load()->fence, fence_all_threads);
}

void StateAccess::lock() {
  // A change that began before the lock existed does not hold it, so the reader first waits for the end of that change.
  poll_for_states([this] {
    const void* const thread = unlocked_.load(std::memory_order_acquire);
    return thread == nullptr || thread == this_thread();
  });
  lock_.load()->take(held_state_locks > 0);
}

void StateAccess::lock_for_change(const void* outer) {
  // Change has announced a change without the lock. That is taken back first, or a reader would wait for this thread.
  unlocked_.store(outer, std::memory_order_release);
  lock_.load()->take(false);
}

void StateAccess::unlock() {
  Lock& held = *lock_.load();
  --held_state_locks;
  if (--held.depth > 0) return;
  held.owner.store(nullptr, std::memory_order_relaxed);
  held.table.unlock();
}

}  // namespace penstock::detail
