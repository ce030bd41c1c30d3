#include "penstock/virtual_loop.hpp"

#include <algorithm>

#include "penstock/detail/mutex.hpp"

namespace penstock {

class VirtualLoop::Impl : public Loop {
 public:
  // The clock stops here, and later timers never run. So adding an interval to the time cannot overflow.
  static constexpr TimePoint kEndOfTime{Duration::max() / 2};

  bool has_virtual_time() const override { return true; }

  TimePoint now() const override {
    const detail::MutexLock lock(mutex_);
    return now_;
  }

  std::chrono::system_clock::time_point wall_time() const override {
    const detail::MutexLock lock(mutex_);
    return wall_time_at_start_ + now_.time_since_epoch();
  }
  void set_wall_time(std::chrono::system_clock::time_point time) {
    const detail::MutexLock lock(mutex_);
    wall_time_at_start_ = time - now_.time_since_epoch();
  }

  void post(Callback callback) override {
    const detail::MutexLock lock(mutex_);
    if (!dropped_) posted_.push_back(std::move(callback));
  }

  bool on_loop_thread() const override { return current() == this; }

  // Runs posted callbacks, then jumps to the next timer, because no other thread moves this clock.
  bool run_until(absl::FunctionRef<bool()> done) override {
    while (!done()) {
      if (run_one_posted()) continue;
      if (next_timer() > kEndOfTime) return false;
      jump(next_timer());
    }
    return true;
  }

  void run_pending() {
    while (run_one_posted() || next_timer() <= now()) run_due_timers();
  }

  // Breaks the reference cycle of a waiting coroutine, which holds its graph, which holds this loop.
  void drop() {
    std::deque<Callback> posted;  // destroyed without the lock, because callbacks may post again
    {
      const detail::MutexLock lock(mutex_);
      dropped_ = true;
      posted.swap(posted_);
    }
    end();
  }

  void advance(Duration time) {
    const TimePoint end = std::min(now() + time, kEndOfTime);
    run_pending();
    while (next_timer() <= end) {
      jump(next_timer());
      run_pending();
    }
    set_now(end);
  }

  void run() {
    run_pending();
    while (next_timer() <= kEndOfTime) {
      jump(next_timer());
      run_pending();
    }
  }

 protected:
  void arm(TimePoint) override {}  // the run functions call next_timer() instead

 private:
  bool run_one_posted() {
    Callback callback;
    {
      const detail::MutexLock lock(mutex_);
      if (posted_.empty()) return false;
      callback = std::move(posted_.front());
      posted_.pop_front();
    }
    Loop::run(callback);
    return true;
  }

  void jump(TimePoint to) {
    set_now(to);
    run_due_timers();
  }

  void set_now(TimePoint to) {
    const detail::MutexLock lock(mutex_);
    if (to > now_) now_ = to;
  }

  mutable detail::Mutex mutex_;
  std::deque<Callback> posted_ PENSTOCK_GUARDED_BY(mutex_);
  bool dropped_ PENSTOCK_GUARDED_BY(mutex_) = false;  // after drop(), nothing runs any more
  TimePoint now_ PENSTOCK_GUARDED_BY(mutex_){};
  std::chrono::system_clock::time_point wall_time_at_start_ PENSTOCK_GUARDED_BY(mutex_){};
};

VirtualLoop::VirtualLoop() : impl_(std::make_shared<Impl>()), last_(nullptr, [impl = impl_](void*) { impl->drop(); }) {}
VirtualLoop::operator LoopRef() const { return LoopRef(impl_); }
void VirtualLoop::advance(Interval time) { impl_->advance(time.not_negative("VirtualLoop::advance(): the time")); }
void VirtualLoop::run() { impl_->run(); }
void VirtualLoop::run_pending() { impl_->run_pending(); }
TimePoint VirtualLoop::now() const { return impl_->now(); }
std::chrono::system_clock::time_point VirtualLoop::wall_time() const { return impl_->wall_time(); }
void VirtualLoop::set_wall_time(std::chrono::system_clock::time_point time) { impl_->set_wall_time(time); }
Duration VirtualLoop::elapsed() const { return impl_->now() - TimePoint{}; }
asio::any_io_executor VirtualLoop::executor() const { return impl_->executor(); }

}  // namespace penstock
