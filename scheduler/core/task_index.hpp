// The unfinished tasks of one client, by the client's own ids. Because ids ascend, this is a queue with gaps. Adding
// and removing take amortised O(1), and find() is a binary search. The memory is at most about twice what the
// unfinished tasks need.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "scheduler/core/task.hpp"

namespace penstock::scheduler {

class TaskIndex {
 public:
  // The task's id must be greater than all ids that were added before. Sets task.position.
  void add(Task& task);
  void remove(Task& task);

  Task* find(std::uint64_t client_task) const;  // null if unknown or finished
  Task* front() const;                          // the task with the lowest id, or null
  std::vector<Task*> all() const;
  std::size_t size() const { return size_; }

 private:
  struct Entry {
    std::uint64_t client_task;
    Task* task;  // null: a gap
  };

  void compact();

  std::deque<Entry> entries_;  // the first one is never a gap
  std::uint64_t first_position_ = 0;
  std::size_t size_ = 0;
};

}  // namespace penstock::scheduler
