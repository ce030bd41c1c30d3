#include "penstock/progress.hpp"

#include <unistd.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <thread>
#include <utility>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/mutex.hpp"

namespace penstock {

using Clock = std::chrono::steady_clock;

class Progress::Line {
 public:
  Line(std::uint64_t total, std::string what)
      : total_(total), what_(std::move(what)), begin_(Clock::now()), thread_([this] { run(); }) {}
  ~Line() {
    {
      const detail::MutexLock lock(mutex_);
      ended_ = true;
    }
    end_.notify_one();
    thread_.join();
  }
  void add(std::uint64_t count) { done_.fetch_add(count, std::memory_order_relaxed); }
  bool stayed_in_parent() const { return detail::stayed_in_parent(maker_); }

 private:
  void run() {
    detail::UniqueLock lock(mutex_);
    while (!end_.wait_for(lock.native(), std::chrono::milliseconds(200),
                          [this]() PENSTOCK_REQUIRES(mutex_) { return ended_; }))
      print("\r\033[K", "");
    print("\r\033[K", "\n");
  }

  void print(const char* before, const char* after) const {
    const auto done = done_.load(std::memory_order_relaxed);
    const double seconds = std::chrono::duration<double>(Clock::now() - begin_).count();
    const double rate = seconds > 0 ? static_cast<double>(done) / seconds : 0;
    const double part = total_ > 0 ? 100 * static_cast<double>(done) / static_cast<double>(total_) : 100;
    std::string text = std::to_string(done) + " of " + std::to_string(total_) + " " + what_;
    char rest[100];
    if (done < total_ && rate > 0) {
      std::snprintf(rest, sizeof rest, " (%.0f %%), %.*f per second, %.0f s left", part, rate < 10 ? 1 : 0, rate,
                    static_cast<double>(total_ - done) / rate);
    } else {
      std::snprintf(rest, sizeof rest, " (%.0f %%) in %.1f s", part, seconds);
    }
    text = before + text + rest + after;
    std::fwrite(text.data(), 1, text.size(), stderr);
    std::fflush(stderr);
  }

  const std::uint64_t total_;
  const std::string what_;
  const Clock::time_point begin_;
  const std::uint64_t maker_ = detail::this_thread_number();
  std::atomic<std::uint64_t> done_{0};
  detail::Mutex mutex_;
  std::condition_variable end_;
  bool ended_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

Progress::Progress(std::uint64_t total, std::string what)
    : line_(is_shown() ? std::make_unique<Line>(total, std::move(what)) : nullptr) {}

Progress::~Progress() {
  // In a forked child, the destructor would wait for a thread of the parent.
  if (line_ && line_->stayed_in_parent()) detail::never_free(line_.release());
}

void Progress::add(std::uint64_t count) {
  if (line_) line_->add(count);
}

bool Progress::is_shown() { return isatty(STDERR_FILENO) != 0; }

}  // namespace penstock
