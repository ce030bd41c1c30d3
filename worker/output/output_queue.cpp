// Holds the lines that tasks print until the next message to the scheduler. Each client has a limit, beyond which its
// lines are only counted.
#include "worker/output/output_queue.hpp"

#include <utility>

namespace penstock::worker {

void OutputQueue::add(std::uint64_t session, ClientId account, std::string_view line) {
  const detail::MutexLock lock(mutex_);
  if (session != session_) return;
  Waiting& waiting = waiting_[account];
  waiting.printed.account = account;
  // The count follows the lines, so no line may come after one that was dropped.
  if (waiting.printed.dropped > 0 || waiting.bytes + line.size() >= kMostBytes) {
    ++waiting.printed.dropped;
    waiting.bytes = kMostBytes;
  } else {
    waiting.printed.lines.append(line).push_back('\n');
    waiting.bytes += line.size() + 1;
  }
  has_news_ = true;
}

void OutputQueue::take(std::vector<PrintedLines>& to) {
  if (!has_news_) return;
  const detail::MutexLock lock(mutex_);
  has_news_ = false;
  for (auto& [account, waiting] : waiting_) {
    if (!waiting.printed.lines.empty() || waiting.printed.dropped > 0) to.push_back(std::exchange(waiting.printed, {}));
  }
}

void OutputQueue::renew_limits() {
  const detail::MutexLock lock(mutex_);
  for (auto& [account, waiting] : waiting_) waiting.bytes = waiting.printed.lines.size();
  std::erase_if(waiting_, [](const auto& one) { return one.second.bytes == 0 && one.second.printed.dropped == 0; });
}

void OutputQueue::end_session() {
  const detail::MutexLock lock(mutex_);
  ++session_;
  waiting_.clear();
}

}  // namespace penstock::worker
