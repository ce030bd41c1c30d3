#include "proto/link/poller.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "proto/link/callback_thread.hpp"

namespace penstock::proto_link {

// Waking a thread on an idle core takes longer than handling a message. So while messages follow each other closely, as
// in a series of round trips, the thread looks for the next one for a moment before it sleeps. It yields its core to any
// other thread meanwhile, and stops looking for a while if such a thread has much to do.
class PollingThread {
 public:
  explicit PollingThread(grpc::CompletionQueue& queue) : queue_(queue) {}

  void run() {
    const CallbackThread scope;
    current = this;
    while (wait()) {
      finish();
      for (int i = 0; i < kBeforeDeferred && !deferred.empty() && look(); ++i) finish();
      // The thread that the message has woken may answer at once. Its write would wait for a window update.
      if (!deferred.empty() && is_hurried(Clock::now()) && look_until(yield() + kForAnswer)) finish();
      while (!deferred.empty()) {
        Operation* const operation = deferred.back();
        deferred.pop_back();
        operation->done(true);
      }
    }
    current = nullptr;
  }

  static inline thread_local PollingThread* current = nullptr;
  std::vector<Operation*> deferred;

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr int kBeforeDeferred = 4;
  static constexpr std::chrono::microseconds kSoon{400};
  static constexpr std::chrono::microseconds kForAnswer{50};
  static constexpr int kSoonInARow = 8;  // more than a heartbeat causes
  static constexpr std::chrono::milliseconds kPause{20};

  bool look() {
    return queue_.AsyncNext(&tag_, &ok_, gpr_inf_past(GPR_CLOCK_MONOTONIC)) == grpc::CompletionQueue::GOT_EVENT;
  }

  bool is_hurried(Clock::time_point now) const { return soon_ == kSoonInARow && now >= paused_until_; }

  // Returns the time afterwards.
  Clock::time_point yield() {
    const Clock::time_point before = Clock::now();
    std::this_thread::yield();
    const Clock::time_point now = Clock::now();
    if (now - before > kSoon) paused_until_ = now + kPause;
    return now;
  }

  bool look_until(Clock::time_point end) {
    for (Clock::time_point now = Clock::now(); is_hurried(now) && now < end; now = yield()) {
      if (look()) return true;
    }
    return false;
  }

  // Returns false after the shutdown.
  bool wait() {
    const Clock::time_point begin = Clock::now();
    if (look_until(begin + kSoon)) return true;
    if (!queue_.Next(&tag_, &ok_)) return false;
    soon_ = Clock::now() - begin < kSoon ? std::min(soon_ + 1, kSoonInARow) : 0;
    return true;
  }

  void finish() {
    auto* const operation = static_cast<Operation*>(tag_);
    static_cast<void>(operation->started_.load(std::memory_order_acquire));
    operation->done(ok_);
  }

  grpc::CompletionQueue& queue_;
  void* tag_ = nullptr;
  bool ok_ = false;
  int soon_ = 0;  // the last waits that were short
  Clock::time_point paused_until_;
};

Poller::Poller(std::unique_ptr<grpc::CompletionQueue> queue) : queue_(std::move(queue)) {
#ifdef NDEBUG
  // Abseil turns this off in its own release builds. Debian's build leaves it on, and it slows every lock of gRPC.
  static const bool once = (absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore), true);
  static_cast<void>(once);
#endif
}

void Poller::start(unsigned threads) {
  for (unsigned i = 0; i < threads; ++i) threads_.emplace_back([queue = queue_] { PollingThread(*queue).run(); });
}

void Poller::defer(Operation& operation) { PollingThread::current->deferred.push_back(&operation); }

Poller::~Poller() {
  queue_->Shutdown();
  for (std::thread& thread : threads_) thread.get_id() == std::this_thread::get_id() ? thread.detach() : thread.join();
}

}  // namespace penstock::proto_link
