// Runs a function on a thread of its own, and lets a loop or another thread wait for it.
#include "runtime/files/background_call.hpp"

#include <string>
#include <system_error>
#include <utility>

#include "runtime/files/input_file.hpp"

namespace penstock::detail {
namespace {

constinit thread_local const std::stop_token* stop_of_thread = nullptr;

}  // namespace

StopScope::StopScope(std::stop_token stop) : stop_(std::move(stop)), outer_(std::exchange(stop_of_thread, &stop_)) {}
StopScope::~StopScope() { stop_of_thread = outer_; }

BackgroundCall::BackgroundCall(absl::AnyInvocable<void(const std::stop_token&)> work) {
  try {
    thread_ = std::jthread([this, work = std::move(work)](const std::stop_token& stop) mutable {
      std::exception_ptr error;
      try {
        const StopScope scope(stop);
        work(stop);
      } catch (...) {
        error = std::current_exception();
      }
      finish(std::move(error));
    });
  } catch (const std::system_error& error) {
    finish(std::make_exception_ptr(FileError(std::string("cannot start a thread: ") + error.what())));
  }
}

// The function of when_ready() may have held the last reference to the owner of this call.
BackgroundCall::~BackgroundCall() {
  if (thread_.get_id() == std::this_thread::get_id()) thread_.detach();
}

void BackgroundCall::finish(std::exception_ptr error) {
  UniqueLock lock(mutex_);
  error_ = std::move(error);
  is_ready_ = true;
  absl::AnyInvocable<void()> then = std::exchange(then_, nullptr);
  lock.unlock();
  changed_.notify_all();
  if (then) then();
}

void BackgroundCall::when_ready(absl::AnyInvocable<void()> then) {
  UniqueLock lock(mutex_);
  if (!is_ready_) return then_.swap(then);
  lock.unlock();
  then();
}

void BackgroundCall::wait() {
  if (is_ready_) return;
  const std::stop_token stop = stop_of_thread != nullptr ? *stop_of_thread : std::stop_token();
  const std::stop_callback wake(stop, [this] {
    const MutexLock lock(mutex_);
    changed_.notify_all();
  });
  UniqueLock lock(mutex_);
  changed_.wait(lock.native(), [&] { return is_ready_ || stop.stop_requested(); });
  if (!is_ready_) throw FileError("the reading was stopped");
}

bool BackgroundCall::wait_for(std::chrono::nanoseconds longest) {
  UniqueLock lock(mutex_);
  return changed_.wait_for(lock.native(), longest, [this] { return is_ready(); });
}

void BackgroundCall::get() {
  wait();
  if (error_) std::rethrow_exception(error_);
}

}  // namespace penstock::detail
