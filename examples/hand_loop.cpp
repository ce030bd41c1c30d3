// A minimal event loop. It has no thread, and runs only while a blocking call such as emit() waits.
#include <algorithm>
#include <condition_variable>
#include <deque>
#include <iostream>
#include <memory>
#include <mutex>
#include <penstock/runtime.hpp>

using namespace std::chrono_literals;

class HandLoop : public penstock::Loop {
 public:
  penstock::TimePoint now() const override { return std::chrono::steady_clock::now(); }
  bool on_loop_thread() const override { return current() == this; }

  void post(Callback callback) override {
    std::lock_guard lock(mutex_);
    posted_.push_back(std::move(callback));
    wake_.notify_one();
  }

  // Called by a blocking emit() or drain(). Runs the loop, because no thread does.
  bool run_until(absl::FunctionRef<bool()> done) override {
    while (!done()) turn();
    return true;
  }

  // Waits for something to do, then runs one callback or the timers that are due.
  void turn() {
    std::unique_lock lock(mutex_);
    wake_.wait_until(lock, std::min(due_, now() + 1h), [this] { return !posted_.empty(); });
    if (!posted_.empty()) {
      Callback next = std::move(posted_.front());
      posted_.pop_front();
      lock.unlock();
      run(next);
    } else if (now() >= due_) {
      due_ = penstock::TimePoint::max();
      lock.unlock();
      run_due_timers();
    }
  }

 protected:
  void arm(penstock::TimePoint at) override { due_ = at; }

 private:
  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Callback> posted_;
  penstock::TimePoint due_ = penstock::TimePoint::max();  // used on the loop's thread only
};

int main() {
  const std::shared_ptr<penstock::Loop> loop = std::make_shared<HandLoop>();
  penstock::Stream<int> source(loop);
  source.rate_limit(1ms).sink([](int x) { std::cout << x << '\n'; });
  for (int x = 1; x <= 3; ++x) source.emit(x);
  source.drain();
}
