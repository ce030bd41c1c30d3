// Tasks and batches that were sent on the current connection, until their outcome arrives.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "client/core/ledger.hpp"
#include "client/core/types.hpp"

namespace penstock::client {

// A task, or a batch of tasks.
struct Submission {
  TaskId task{};
  std::vector<TaskId> batch;     // if not empty, all tasks
  std::size_t wanted = 1;        // of them; those that were not cancelled
  std::size_t divided_from = 0;  // the size of the batch before its division
};

// A Ledger stores them, so a task that runs for long keeps no memory of the later ones. The first id is 1.
class Submissions {
 public:
  SendId next_id() const { return SendId{static_cast<std::uint64_t>(sent_.next_id()) - offset_}; }
  void add(Submission submission) { sent_.add(std::move(submission)); }
  // Returns null if the id is unknown, or if its outcome has arrived or is not wanted. The result is valid until take().
  Submission* find(SendId send) { return sent_.find(entry_of(send)); }
  // The submission must exist.
  Submission take(SendId send) {
    Submission taken = std::move(*find(send));
    sent_.erase(entry_of(send));
    return taken;
  }
  bool empty() const { return sent_.size() == 0; }

 private:
  TaskId entry_of(SendId send) const { return TaskId{static_cast<std::uint64_t>(send) + offset_}; }

  Ledger<Submission> sent_;
  std::uint64_t offset_ = static_cast<std::uint64_t>(sent_.next_id()) - 1;
};

}  // namespace penstock::client
