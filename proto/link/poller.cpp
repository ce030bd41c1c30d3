// Runs the handlers of finished gRPC operations with few context switches. While messages follow each other closely, a
// thread polls instead of sleeping. A thread that waits for a message may take the operations itself.
#include "proto/link/poller.hpp"

#include <grpcpp/alarm.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <cstdlib>
#include <mutex>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "penstock/detail/mutex.hpp"
#include "proto/link/callback_thread.hpp"
#include "proto/link/recent_senders.hpp"

namespace penstock::proto_link {

using Clock = std::chrono::steady_clock;

// Sums up the last waits of a thread, which decide whether it polls or sleeps.
struct Pace {
  int soon = 0;  // the number of short waits in a row
  Clock::time_point paused_until;
};

// The state of Poller::take_over() and Poller::stand_in(): the queue is lent to one other thread, the guest. While there
// is a guest, and for a short pause after it, the poller's own thread waits. Thread-safe.
class Loan {
 public:
  using Deferred = std::vector<Operation*>;

  explicit Loan(grpc::CompletionQueue& queue) : queue_(queue) {}

  // The poller's threads offer the queue while messages follow each other closely.
  void offer(bool is_offered) { is_offered_.store(is_offered, std::memory_order_relaxed); }
  // The queue is *busy* after a message that is not tiny, or while messages come from many connections.
  void set_busy(bool is_busy) { is_busy_.store(is_busy, std::memory_order_relaxed); }
  bool is_busy() const { return is_busy_.load(std::memory_order_relaxed); }
  bool is_offered() const { return is_offered_.load(std::memory_order_relaxed); }

  // Returns whether the calling thread is the guest now. Then it gets what the last guest has deferred and learnt. A
  // guest that needs no offer must call wait_for_turn() next.
  bool begin(bool needs_offer, Deferred& deferred, Pace& pace) {
    const detail::MutexLock lock(mutex_);
    if ((needs_offer && !is_offered()) || std::exchange(has_guest_, true)) return false;
    is_lent_.store(true, std::memory_order_relaxed);
    is_interrupted_ = false;
    ++visits_;
    deferred.swap(deferred_);
    pace = pace_;
    return true;
  }

  // The poller's thread may be asleep in the queue, and then handles the next operation itself. So this waits until that
  // thread has left the queue. Returns false if interrupt() comes first.
  bool wait_for_turn() {
    detail::UniqueLock lock(mutex_);
    turn_.wait(lock.native(), [this]() PENSTOCK_REQUIRES(mutex_) { return is_waiting_ || is_interrupted_; });
    return !std::exchange(is_interrupted_, false);
  }

  // Lets the guest call sleep(), which must return with the next operation. Returns false instead after interrupt().
  bool let_sleep(absl::FunctionRef<bool()> sleep) {
    {
      const detail::MutexLock lock(mutex_);
      if (std::exchange(is_interrupted_, false)) return false;
      is_guest_asleep_ = true;
    }
    const bool has_operation = sleep();
    const detail::MutexLock lock(mutex_);
    is_guest_asleep_ = false;
    return has_operation;
  }

  // Ends the present or the next call of wait_for_turn() or let_sleep().
  void interrupt() {
    const detail::MutexLock lock(mutex_);
    is_interrupted_ = true;
    turn_.notify_one();
    // Only the guest takes operations while it sleeps, so it gets this one.
    if (is_guest_asleep_ && !std::exchange(is_ringing_, true))
      alarm_.Set(&queue_, gpr_inf_past(GPR_CLOCK_MONOTONIC), ringing_.start());
  }

  // The guest leaves, but is likely to come back soon. So the poller's thread keeps waiting for a moment.
  void pause(Deferred& deferred, const Pace& pace) {
    const detail::MutexLock lock(mutex_);
    has_guest_ = false;
    deferred_.swap(deferred);
    pace_ = pace;
    ends_at_ = Clock::now() + kLongestPause;
    if (waits_without_limit_) ended_.notify_all();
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
    if (!has_guest_) ended_.notify_all();
  }

  bool is_lent() const { return is_lent_.load(std::memory_order_relaxed); }

  // Waits until the loan has ended. A thread of the poller calls it before it sleeps. No guest takes operations until
  // the next call or offer, so nothing that a guest defers is forgotten. The caller gets the operations that the last
  // guest has deferred.
  //
  // Waking this thread would delay each guest that leaves. So it looks regularly instead, unless a visit lasts long.
  void wait_for_end(Deferred& deferred) {
    detail::UniqueLock lock(mutex_);
    is_waiting_ = true;
    if (has_guest_) turn_.notify_one();
    std::uint64_t seen = 0;
    for (Clock::time_point now = Clock::now(); has_guest_ || now < ends_at_; now = Clock::now()) {
      waits_without_limit_ = has_guest_ && std::exchange(seen, visits_) == visits_;
      if (waits_without_limit_) {
        ended_.wait(lock.native());
      } else {
        ended_.wait_until(lock.native(), has_guest_ ? now + kLongestPause : ends_at_);
      }
    }
    is_waiting_ = waits_without_limit_ = false;
    offer(false);
    is_lent_.store(false, std::memory_order_relaxed);
    deferred.swap(deferred_);
  }

 private:
  // After pause(), the poller's thread waits this long for a guest to return.
  static constexpr std::chrono::milliseconds kLongestPause{1};

  void has_rung(bool /*ok*/) {
    const detail::MutexLock lock(mutex_);
    is_ringing_ = false;
  }

  grpc::CompletionQueue& queue_;
  // The queue is *offered* while the poller's thread polls. It is *lent* from the arrival of a guest until that thread
  // has taken it back, which includes the pauses in which has_guest_ is false.
  std::atomic<bool> is_offered_{false};
  std::atomic<bool> is_lent_{false};
  std::atomic<bool> is_busy_{false};
  detail::Mutex mutex_;
  std::condition_variable ended_;                        // wakes the poller's thread
  std::condition_variable turn_;                         // wakes the guest
  bool is_waiting_ PENSTOCK_GUARDED_BY(mutex_) = false;  // the poller's thread is in wait_for_end()
  bool waits_without_limit_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool has_guest_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool is_guest_asleep_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool is_interrupted_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool is_ringing_ PENSTOCK_GUARDED_BY(mutex_) = false;  // the alarm is in the queue
  std::uint64_t visits_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  Clock::time_point ends_at_ PENSTOCK_GUARDED_BY(mutex_);
  Deferred deferred_ PENSTOCK_GUARDED_BY(mutex_);
  Pace pace_ PENSTOCK_GUARDED_BY(mutex_);
  grpc::Alarm alarm_ PENSTOCK_GUARDED_BY(mutex_);
  OperationOf<Loan> ringing_{*this, &Loan::has_rung};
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
      finish_before_deferred([] { return false; });
      // The thread that the message has woken may answer at once, so wait briefly for that. A deferred read makes gRPC
      // send a window update, and the answer would have to wait behind it.
      if (!deferred.empty() && is_hurried(Clock::now()) && look_until(yield() + kForAnswer)) finish();
      finish_deferred();
    }
  }

  // Handles operations on a guest's thread, until is_done() or until none has come for kSoon.
  void run_as_guest(absl::FunctionRef<bool()> is_done) {
    if (!loan_.begin(/*needs_offer=*/true, deferred, pace_)) return loan_.end_pause();
    for (Clock::time_point end = Clock::now() + kSoon; !is_done();) {
      finish_deferred();
      if (look()) {
        finish();
        end = Clock::now() + kSoon;
      } else if (yield() >= end) {
        return loan_.end();
      }
    }
    loan_.pause(deferred, pace_);
  }

  // Handles operations on a guest's thread until is_done(), and waits for them as the poller's own thread would.
  void run_as_stand_in(absl::FunctionRef<bool()> is_done) {
    if (loan_.is_busy()) return run_as_guest(is_done);
    if (!loan_.begin(/*needs_offer=*/false, deferred, pace_)) return loan_.end_pause();
    for (bool has_turn = false; !is_done();) {
      if (!has_turn) {
        has_turn = loan_.wait_for_turn();
        continue;
      }
      finish_before_deferred(is_done);
      if (is_done()) break;
      finish_deferred();
      const Clock::time_point begin = Clock::now();
      if (look_until(begin + kSoon, is_done) || loan_.let_sleep([&] { return sleep(begin); })) finish();
    }
    loan_.pause(deferred, pace_);
    if (loan_.is_busy()) loan_.end_pause();  // further messages should be read while the guest works
  }

  // Ends the polling after a large message, or if messages come from many connections. displaces_another() returns true
  // if there are more recent senders than senders_ can remember.
  void has_read(std::size_t bytes) {
    const bool has_many_senders = senders_.displaces_another(tag_);
    loan_.set_busy(has_many_senders || bytes > kLargestTiny);
    if (!has_many_senders && bytes <= kLargestHurried) return;
    pace_.soon = 0;
    loan_.offer(false);
  }

  static inline thread_local PollingThread* current = nullptr;
  Loan::Deferred deferred;

 private:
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
  // A larger message probably has many elements or tasks, and then a stand-in would lower the throughput.
  static constexpr std::size_t kLargestTiny = 512;

  // Takes a completed operation into tag_ and ok_, without waiting. Returns false if there is none.
  bool look() {
    return queue_.AsyncNext(&tag_, &ok_, gpr_inf_past(GPR_CLOCK_MONOTONIC)) == grpc::CompletionQueue::GOT_EVENT;
  }

  // Returns whether the thread should look for messages instead of sleeping. That needs kSoonInARow waits in a row that
  // were shorter than kSoon, and no recent yield() that has shown another thread to need the core.
  bool is_hurried(Clock::time_point now) const { return pace_.soon == kSoonInARow && now >= pace_.paused_until; }

  // Yields the core, and returns the time afterwards.
  // If that has taken long, another thread needs the core, so the polling pauses.
  Clock::time_point yield() {
    const Clock::time_point before = Clock::now();
    std::this_thread::yield();
    const Clock::time_point now = Clock::now();
    if (now - before > kSoon) pace_.paused_until = now + kPause;
    return now;
  }

  // Polls for an operation until `end`. It gives up early if the thread should no longer poll, or if gives_up() says so.
  bool look_until(Clock::time_point end, absl::FunctionRef<bool()> gives_up) {
    for (Clock::time_point now = Clock::now(); is_hurried(now) && now < end && !gives_up(); now = yield()) {
      if (look()) return true;
    }
    return false;
  }
  // The poller's own thread gives up when the queue is lent.
  bool look_until(Clock::time_point end) {
    return look_until(end, [this] { return loan_.is_lent(); });
  }

  // Waits for the next operation. Returns false after the shutdown.
  bool wait() {
    const Clock::time_point begin = Clock::now();
    loan_.offer(is_hurried(begin));
    if (look_until(begin + kSoon)) return true;
    loan_.wait_for_end(deferred);
    finish_deferred();
    return sleep(begin);
  }

  // Sleeps until the next operation, as the end of a wait that has started at `begin`. Returns false after the shutdown.
  bool sleep(Clock::time_point begin) {
    if (!queue_.Next(&tag_, &ok_)) return false;
    pace_.soon = Clock::now() - begin < kSoon ? std::min(pace_.soon + 1, kSoonInARow) : 0;
    return true;
  }

  void finish() { static_cast<Operation*>(tag_)->finish(ok_); }

  // Handles a few operations that are complete already. They may forward a task or a result, which is more urgent than a new read.
  void finish_before_deferred(absl::FunctionRef<bool()> is_done) {
    for (int i = 0; i < kBeforeDeferred && !deferred.empty() && !is_done() && look(); ++i) finish();
  }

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
  Pace pace_;
  RecentSenders senders_;  // identified by the tags of their reads
};

Poller::Poller(std::unique_ptr<grpc::CompletionQueue> queue)
    : queue_(std::move(queue)), loan_(std::make_shared<Loan>(*queue_)) {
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

void Poller::stand_in(absl::FunctionRef<bool()> is_done) { PollingThread(*queue_, *loan_).run_as_stand_in(is_done); }

void Poller::interrupt() { loan_->interrupt(); }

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
