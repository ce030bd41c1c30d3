// Runs the handlers of finished gRPC operations with few context switches. While messages follow each other closely, a
// thread polls instead of sleeping, and a thread that waits for an answer may take the operations itself.
#include "proto/link/poller.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <mutex>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "penstock/detail/mutex.hpp"
#include "proto/link/callback_thread.hpp"
#include "proto/link/recent_senders.hpp"

namespace penstock::proto_link {

// The state of Poller::take_over(): the queue is lent to one other thread, the guest. While there is a guest, and for a
// short pause after it, the poller's own thread waits. Thread-safe.
class Loan {
 public:
  using Clock = std::chrono::steady_clock;
  using Deferred = std::vector<Operation*>;

  // The poller's threads offer the queue while messages follow each other closely.
  void offer(bool is_offered) { is_offered_.store(is_offered, std::memory_order_relaxed); }

  // Returns whether the calling thread is the guest now. Then it gets what the last guest has deferred.
  bool begin(Deferred& deferred) {
    const detail::MutexLock lock(mutex_);
    if (!is_offered_.load(std::memory_order_relaxed) || std::exchange(has_guest_, true)) return false;
    is_lent_.store(true, std::memory_order_relaxed);
    deferred.swap(deferred_);
    return true;
  }

  // The guest leaves, but is likely to come back soon. So the poller's thread keeps waiting for a moment.
  void pause(Deferred& deferred) {
    const detail::MutexLock lock(mutex_);
    has_guest_ = false;
    deferred_.swap(deferred);
    ends_at_ = Clock::now() + kLongestPause;
  }

  // The guest leaves because no message has come, so the poller's thread continues at once.
  void end() {
    offer(false);
    const detail::MutexLock lock(mutex_);
    has_guest_ = false;
    ends_at_ = {};
    ended_.notify_all();
  }

  // Ends the wait that pause() has begun. It does not interrupt a guest.
  void end_pause() {
    if (!is_lent()) return;
    const detail::MutexLock lock(mutex_);
    ends_at_ = {};
    ended_.notify_all();
  }

  bool is_lent() const { return is_lent_.load(std::memory_order_relaxed); }

  // Waits until the loan has ended. A thread of the poller calls it before it sleeps. No guest can begin afterwards, so
  // nothing that a guest defers is forgotten. The caller gets the operations that the last guest has deferred.
  void wait_for_end(Deferred& deferred) {
    detail::UniqueLock lock(mutex_);
    for (Clock::time_point now = Clock::now(); has_guest_ || now < ends_at_; now = Clock::now()) {
      ended_.wait_until(lock.native(), has_guest_ ? now + kLongestPause : ends_at_);
    }
    offer(false);
    is_lent_.store(false, std::memory_order_relaxed);
    deferred.swap(deferred_);
  }

 private:
  // After pause(), the poller's thread waits this long for a guest to return.
  static constexpr std::chrono::milliseconds kLongestPause{1};

  // The queue is *offered* while a guest may begin. It is *lent* from then until the poller's thread has taken it back,
  // which includes the pauses in which has_guest_ is false.
  std::atomic<bool> is_offered_{false};
  std::atomic<bool> is_lent_{false};
  detail::Mutex mutex_;
  std::condition_variable ended_;
  bool has_guest_ PENSTOCK_GUARDED_BY(mutex_) = false;
  Clock::time_point ends_at_ PENSTOCK_GUARDED_BY(mutex_);
  Deferred deferred_ PENSTOCK_GUARDED_BY(mutex_);
};

// Takes operations from the queue on one thread, which is the poller's own or a guest.
//
// Waking a thread on an idle core takes longer than handling a message. So while messages follow each other closely, as
// in a series of round trips, the thread looks for the next one for a moment before it sleeps. It yields its core to
// any other thread meanwhile, and stops looking for a while if such a thread has much to do. It does not look if the
// messages come from many connections, because then other threads need the cores.
class PollingThread {
 public:
  PollingThread(grpc::CompletionQueue& queue, Loan& loan) : queue_(queue), loan_(loan) { current = this; }
  ~PollingThread() { current = nullptr; }
  PollingThread(const PollingThread&) = delete;
  PollingThread& operator=(const PollingThread&) = delete;

  // The loop of the poller's own thread. After each operation, it handles a few more that are complete already, and
  // only then those that the handlers have deferred with Poller::defer().
  void run() {
    while (wait()) {
      finish();
      for (int i = 0; i < kBeforeDeferred && !deferred.empty() && look(); ++i) finish();
      // The thread that the message has woken may answer at once, so wait briefly for that. A deferred read makes gRPC
      // send a window update, and the answer would have to wait behind it.
      if (!deferred.empty() && is_hurried(Clock::now()) && look_until(yield() + kForAnswer)) finish();
      finish_deferred();
    }
  }

  // Handles operations on a guest's thread, until is_done() or until none has come for kSoon.
  void run_as_guest(absl::FunctionRef<bool()> is_done) {
    if (!loan_.begin(deferred)) return loan_.end_pause();
    for (Clock::time_point end = Clock::now() + kSoon; !is_done();) {
      finish_deferred();
      if (look()) {
        finish();
        end = Clock::now() + kSoon;
      } else if (yield() >= end) {
        return loan_.end();
      }
    }
    loan_.pause(deferred);
  }

  // Ends the polling after a large message, or if messages come from many connections. displaces_another() returns true
  // if there are more recent senders than senders_ can remember.
  void has_read(std::size_t bytes) {
    if (!senders_.displaces_another(tag_) && bytes <= kLargestHurried) return;
    soon_ = 0;
    loan_.offer(false);
  }

  static inline thread_local PollingThread* current = nullptr;
  Loan::Deferred deferred;

 private:
  using Clock = Loan::Clock;
  // At most so many completed operations are handled before the deferred ones.
  static constexpr int kBeforeDeferred = 4;
  // A message within this time counts as following closely, and a thread polls for at most this long.
  static constexpr std::chrono::microseconds kSoon{400};
  // Deferred operations wait this long for the answer of a woken thread.
  static constexpr std::chrono::microseconds kForAnswer{50};
  static constexpr int kSoonInARow = 8;  // more than a heartbeat causes
  // The thread does not poll for this long after another thread has needed its core.
  static constexpr std::chrono::milliseconds kPause{20};
  static constexpr std::size_t kLargestHurried = 8 << 10;  // with larger messages, other threads need the cores

  // Takes a completed operation into tag_ and ok_, without waiting. Returns false if there is none.
  bool look() {
    return queue_.AsyncNext(&tag_, &ok_, gpr_inf_past(GPR_CLOCK_MONOTONIC)) == grpc::CompletionQueue::GOT_EVENT;
  }

  // Returns whether the thread should look for messages instead of sleeping. That needs kSoonInARow waits in a row that
  // were shorter than kSoon, and no recent yield() that has shown another thread to need the core.
  bool is_hurried(Clock::time_point now) const { return soon_ == kSoonInARow && now >= paused_until_; }

  // Yields the core, and returns the time afterwards.
  // If that has taken long, another thread needs the core, so the polling pauses.
  Clock::time_point yield() {
    const Clock::time_point before = Clock::now();
    std::this_thread::yield();
    const Clock::time_point now = Clock::now();
    if (now - before > kSoon) paused_until_ = now + kPause;
    return now;
  }

  // Polls for an operation until `end`. It gives up early if the thread should no longer poll, or if the queue is lent.
  bool look_until(Clock::time_point end) {
    for (Clock::time_point now = Clock::now(); is_hurried(now) && now < end && !loan_.is_lent(); now = yield()) {
      if (look()) return true;
    }
    return false;
  }

  // Waits for the next operation. Returns false after the shutdown.
  bool wait() {
    const Clock::time_point begin = Clock::now();
    loan_.offer(is_hurried(begin));
    if (look_until(begin + kSoon)) return true;
    loan_.wait_for_end(deferred);
    finish_deferred();
    if (!queue_.Next(&tag_, &ok_)) return false;
    soon_ = Clock::now() - begin < kSoon ? std::min(soon_ + 1, kSoonInARow) : 0;
    return true;
  }

  void finish() { static_cast<Operation*>(tag_)->finish(ok_); }

  void finish_deferred() {
    while (!deferred.empty()) {
      Operation* const operation = deferred.back();
      deferred.pop_back();
      operation->finish(true);
    }
  }

  // This marks the thread as one that serves connections, and so must not wait for them to end.
  const CallbackThread scope_;
  grpc::CompletionQueue& queue_;
  Loan& loan_;
  void* tag_ = nullptr;
  bool ok_ = false;
  int soon_ = 0;  // the number of short waits in a row
  Clock::time_point paused_until_;
  RecentSenders senders_;  // identified by the tags of their reads
};

Poller::Poller(std::unique_ptr<grpc::CompletionQueue> queue)
    : queue_(std::move(queue)), loan_(std::make_shared<Loan>()) {
#if defined(NDEBUG) || defined(PENSTOCK_SHARED_BUILD)
  // Abseil turns this off in its own release builds. Debian's build leaves it on, and it slows every lock of gRPC.
  // The tests keep it on with the variable, because they share their build with the programs of users.
  static std::once_flag once;
  std::call_once(once, [] {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): Penstock does not change its environment while threads run.
    if (std::getenv("PENSTOCK_DETECT_DEADLOCKS") != nullptr) return;
    absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  });
#endif
}

std::shared_ptr<Poller> Poller::shared() {
  struct Place {
    detail::Mutex mutex;
    std::weak_ptr<Poller> poller PENSTOCK_GUARDED_BY(mutex);
  };
  static auto* const place = new Place;  // connections may outlive main()
  const detail::MutexLock lock(place->mutex);
  std::shared_ptr<Poller> poller = place->poller.lock();
  if (poller) return poller;
  poller = std::make_shared<Poller>();
  poller->start();
  place->poller = poller;
  return poller;
}

void Poller::start(unsigned threads) {
  for (unsigned i = 0; i < threads; ++i) {
    threads_.emplace_back([queue = queue_, loan = loan_] { PollingThread(*queue, *loan).run(); });
  }
}

void Poller::take_over(absl::FunctionRef<bool()> is_done) { PollingThread(*queue_, *loan_).run_as_guest(is_done); }

void Poller::hand_back() { loan_->end_pause(); }

void Poller::defer(Operation& operation) { PollingThread::current->deferred.push_back(&operation); }

void Poller::has_read(std::size_t bytes) { PollingThread::current->has_read(bytes); }

Poller::~Poller() {
  queue_->Shutdown();
  // A handler may release the last reference on one of these threads, which cannot join itself.
  for (std::thread& thread : threads_) {
    if (thread.get_id() == std::this_thread::get_id()) {
      thread.detach();
    } else {
      thread.join();
    }
  }
}

}  // namespace penstock::proto_link
