// Tasks and batches that were sent on the current connection, until their outcome arrives.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "client/core/types.hpp"

namespace penstock::client {

// A task, or a batch of tasks.
struct Submission {
  TaskId task{};                 // 0: it is over
  std::vector<TaskId> batch;     // if not empty, all tasks
  std::size_t wanted = 1;        // of them; those that were not cancelled
  std::size_t divided_from = 0;  // the size of the batch before its division
};

class Submissions {
 public:
  SendId next_id() const { return SendId{first_ + sent_.size()}; }
  void add(Submission submission) { sent_.push_back(std::move(submission)); }
  // Returns null if the id is unknown, or if its outcome has arrived or is not wanted.
  Submission* find(SendId send) {
    const std::uint64_t at = static_cast<std::uint64_t>(send) - first_;
    return at < sent_.size() && sent_[at].task != TaskId{} ? &sent_[at] : nullptr;
  }
  // The submission must exist.
  Submission take(SendId send) {
    Submission taken = std::exchange(*find(send), {});
    while (!sent_.empty() && sent_.front().task == TaskId{}) {
      sent_.pop_front();
      ++first_;
    }
    return taken;
  }
  bool empty() const { return sent_.empty(); }

 private:
  std::deque<Submission> sent_;  // by id
  std::uint64_t first_ = 1;
};

}  // namespace penstock::client
