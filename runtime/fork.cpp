#include "penstock/detail/fork.hpp"

#include <pthread.h>

#include <atomic>
#include <vector>

#include "penstock/error.hpp"
#include "runtime/group_guard.hpp"
#include "runtime/process_locks.hpp"

namespace penstock::detail {
namespace {

constinit std::atomic<std::uint64_t> last_number{0};
constinit thread_local std::uint64_t own_number = 0;

// Written only by the fork handler, in the child, while it has one thread.
constinit std::uint64_t last_of_parent = 0;  // 0: this process was not made by fork()
constinit std::uint64_t survivor = 0;

constinit std::atomic<std::uint64_t> cluster{0};  // the thread number at first use; 0: never used

constexpr Mutex& (*kLocks[])() = {shape_mutex, sequence_mutex, domains_mutex, names_mutex,
                                  log_mutex,   links_mutex,    guards_mutex};

// The analysis cannot follow locks in a loop.
void lock_all() PENSTOCK_NOT_ANALYSED {
  for (const auto mutex : kLocks) mutex().lock();
}
void unlock_all() PENSTOCK_NOT_ANALYSED {
  for (const auto mutex : kLocks) mutex().unlock();
}
void begin_child() {
  unlock_all();
  GroupGuard::leave_all_to_parent();
  survivor = this_thread_number();
  last_of_parent = last_number;
}

// posix_spawn(), system() and popen() do not run these handlers, and need none.
[[maybe_unused]] const int registered = pthread_atfork(lock_all, unlock_all, begin_child);

}  // namespace

std::uint64_t next_thread_number() { return ++last_number; }

std::uint64_t this_thread_number() {
  if (own_number == 0) own_number = next_thread_number();
  return own_number;
}

bool in_forked_child() { return last_of_parent != 0; }

bool stayed_in_parent(std::uint64_t thread) { return thread != 0 && thread <= last_of_parent && thread != survivor; }

void never_free(const void* object) {
  static auto* const objects = new std::vector<const void*>;  // keeps the objects reachable for leak checkers
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  objects->push_back(object);
}

void begin_cluster() {
  check_cluster();
  std::uint64_t never = 0;
  cluster.compare_exchange_strong(never, next_thread_number());
}

bool cluster_stayed_in_parent() { return stayed_in_parent(cluster.load(std::memory_order_relaxed)); }

void check_cluster() {
  if (!cluster_stayed_in_parent()) return;
  throw Error(
      "this process was made by fork() after its parent had used a cluster, and gRPC does not work here: call fork() "
      "before you create the first Client, or start the child with posix_spawn() or exec()");
}

}  // namespace penstock::detail
