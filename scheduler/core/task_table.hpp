// All unfinished tasks. find() takes O(1). A slot is reused with a new generation, so an old id finds nothing. Tasks
// never move, so views of their inputs stay valid until release().
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <vector>

#include "scheduler/core/task.hpp"

namespace penstock::scheduler {

class TaskTable {
 public:
  // Returns a task in its initial state. The caller must set its lane before any other call.
  Task& acquire();

  // Frees the task and its input. The task must not be in any list.
  void release(Task& task);

  // Returns null for an unknown or outdated id.
  Task* find(TaskId id) const;

  std::size_t size() const { return size_; }

  template <typename Visitor>
  void for_each(Visitor&& visit) const {
    for (const auto& chunk : chunks_) {
      for (const Task& task : *chunk) {
        if (task.lane != nullptr) visit(task);
      }
    }
  }

 private:
  static constexpr std::size_t kChunk = 1024;
  using Chunk = std::array<Task, kChunk>;

  void grow();

  std::vector<std::unique_ptr<Chunk>> chunks_;
  TaskList free_;
  std::size_t size_ = 0;
};

}  // namespace penstock::scheduler
