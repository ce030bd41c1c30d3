// Splits the text that a task prints into lines for its client. It keeps the last lines for the task's error, also in
// the shared memory (black box) that survives a crash.
#include "worker/output/task_output.hpp"

#include "worker/system/black_box.hpp"

namespace penstock::worker {

TaskOutput::TaskOutput()
    : tail_([this](std::string_view line) {
        if (account_.shows_output) queue_->add(session_, account_.client, line);
      }) {}

void TaskOutput::begin(OutputQueue& queue, std::uint64_t session, Account account, BlackBox* black_box,
                       std::uint32_t thread) {
  // The black box learns of the client now, and not at the first write(), because the task may print in ways that
  // write() does not see.
  if (black_box != nullptr && account.client != account_.client) black_box->note_printer(account.client);
  queue_ = &queue;
  session_ = session;
  account_ = account;
  black_box_ = black_box;
  thread_ = thread;
  current_ = this;
}

void TaskOutput::write(std::string_view bytes) {
  current_ = nullptr;  // a signal handler that prints must not wait for the lock
  {
    const detail::MutexLock lock(mutex_);
    has_text_ = true;
    tail_.feed(bytes);
    if (black_box_ != nullptr) black_box_->note_task_output(thread_, tail_.last_lines() + tail_.unfinished_line());
  }
  current_ = this;
}

std::string TaskOutput::take_lines() {
  const detail::MutexLock lock(mutex_);
  has_text_ = false;
  tail_.finish();
  std::string lines = tail_.last_lines();
  tail_.clear();
  if (black_box_ != nullptr) black_box_->note_task_output(thread_, "");
  return lines;
}

std::string TaskOutput::last_lines() const {
  const detail::MutexLock lock(mutex_);
  return tail_.last_lines() + tail_.unfinished_line();
}

}  // namespace penstock::worker
