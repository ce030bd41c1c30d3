// A std::mutex that clang's -Wthread-safety understands: declare what it protects with PENSTOCK_GUARDED_BY.
//
// absl::Mutex is not an alternative, because ThreadSanitizer does not see the locks of the system's Abseil, and Debian's
// build of it searches for deadlocks with every lock.
#pragma once

#include <mutex>

// Abseil's header with such macros also defines names without a prefix, which may collide with those of a program.
#ifdef __clang__
#define PENSTOCK_ANALYSED(annotation) __attribute__((annotation))
#else
#define PENSTOCK_ANALYSED(annotation)
#endif
#define PENSTOCK_GUARDED_BY(mutex) PENSTOCK_ANALYSED(guarded_by(mutex))
#define PENSTOCK_PT_GUARDED_BY(mutex) PENSTOCK_ANALYSED(pt_guarded_by(mutex))
#define PENSTOCK_REQUIRES(...) PENSTOCK_ANALYSED(requires_capability(__VA_ARGS__))
#define PENSTOCK_ACQUIRES(...) PENSTOCK_ANALYSED(acquire_capability(__VA_ARGS__))
#define PENSTOCK_RELEASES(...) PENSTOCK_ANALYSED(release_capability(__VA_ARGS__))
#define PENSTOCK_LOCKABLE PENSTOCK_ANALYSED(capability("mutex"))
#define PENSTOCK_SCOPED_LOCK PENSTOCK_ANALYSED(scoped_lockable)
#define PENSTOCK_NOT_ANALYSED PENSTOCK_ANALYSED(no_thread_safety_analysis)

namespace penstock::detail {

class PENSTOCK_LOCKABLE Mutex {
 public:
  // These are not analysed, because libc++ annotates std::mutex, which would count as a second lock.
  void lock() PENSTOCK_ACQUIRES() PENSTOCK_NOT_ANALYSED { mutex_.lock(); }
  void unlock() PENSTOCK_RELEASES() PENSTOCK_NOT_ANALYSED { mutex_.unlock(); }
  bool try_lock() PENSTOCK_ANALYSED(try_acquire_capability(true)) { return mutex_.try_lock(); }

  // Tells the analysis about a lock that it cannot see, for example in a callback. Checks nothing.
  void assume_held() const PENSTOCK_ANALYSED(assert_capability()) {}

 private:
  friend class UniqueLock;
  std::mutex mutex_;
};

// Like std::lock_guard.
class PENSTOCK_SCOPED_LOCK MutexLock {
 public:
  explicit MutexLock(Mutex& mutex) PENSTOCK_ACQUIRES(mutex) : mutex_(mutex) { mutex_.lock(); }
  MutexLock(Mutex& mutex, std::adopt_lock_t) PENSTOCK_REQUIRES(mutex) : mutex_(mutex) {}
  ~MutexLock() PENSTOCK_RELEASES() { mutex_.unlock(); }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

 private:
  Mutex& mutex_;
};

// Like std::unique_lock. The analysis follows unlock() and lock() only in the function that declares the object.
// A function that it calls uses those of the Mutex instead.
class PENSTOCK_SCOPED_LOCK UniqueLock {
 public:
  explicit UniqueLock(Mutex& mutex) PENSTOCK_ACQUIRES(mutex) : lock_(mutex.mutex_) {}
  ~UniqueLock() PENSTOCK_RELEASES() {}

  void lock() PENSTOCK_ACQUIRES() { lock_.lock(); }
  void unlock() PENSTOCK_RELEASES() { lock_.unlock(); }
  // For the waits of a std::condition_variable.
  std::unique_lock<std::mutex>& native() { return lock_; }

 private:
  std::unique_lock<std::mutex> lock_;
};

}  // namespace penstock::detail
