// The client's unfinished tasks. The ledger owns them until their outcome arrives.
// Pure: no I/O, no clock, no threads. The owner guards it with a lock.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "client/core/types.hpp"

namespace penstock::client {

// Most tasks finish roughly in the order in which they were added. So tasks are stored in blocks, by id, and the blocks
// are reused. If few tasks are left in the oldest block, they move to a map.
template <class Task>
class Ledger {
 public:
  // The id of the task that is added next.
  TaskId next_id() const { return TaskId{end_}; }

  // References to tasks are valid until the next call of erase().
  Task& add(Task&& task) {
    if ((end_ - first_) / kBlock == blocks_.size()) {
      blocks_.push_back(spare_ ? std::move(spare_) : std::make_unique<Block>());
    }
    Block& block = *blocks_.back();
    ++block.left;
    ++size_;
    return block.tasks[end_++ % kBlock].emplace(std::move(task));
  }

  // Returns null if the task is unknown or finished.
  Task* find(TaskId task) {
    const auto id = static_cast<std::uint64_t>(task);
    if (id >= end_) return nullptr;
    if (id < first_) {
      const auto old = old_.find(id);
      return old == old_.end() ? nullptr : &old->second;
    }
    auto& place = blocks_[(id - first_) / kBlock]->tasks[id % kBlock];
    return place ? &*place : nullptr;
  }
  const Task* find(TaskId task) const { return const_cast<Ledger*>(this)->find(task); }

  // The task must exist.
  void erase(TaskId task) {
    const auto id = static_cast<std::uint64_t>(task);
    --size_;
    if (id < first_) {
      old_.erase(id);
      return;
    }
    Block& block = *blocks_[(id - first_) / kBlock];
    block.tasks[id % kBlock].reset();
    --block.left;
    tidy();
  }

  // Returns the first unfinished task with this id or a higher one, or next_id().
  TaskId first_from(TaskId task) const {
    auto id = static_cast<std::uint64_t>(task);
    if (id < first_) {
      if (const auto old = old_.lower_bound(id); old != old_.end()) return TaskId{old->first};
      id = first_;
    }
    while (id < end_) {
      const Block& block = *blocks_[(id - first_) / kBlock];
      if (block.left == 0) {
        id = (id / kBlock + 1) * kBlock;
      } else if (block.tasks[id % kBlock]) {
        return TaskId{id};
      } else {
        ++id;
      }
    }
    return next_id();
  }

  // Calls visit(id, task) for each unfinished task, in order of submission. It must not add or erase tasks.
  template <class Visit>
  void for_each(Visit visit) {
    for (TaskId id = first_from(TaskId{0}); id != next_id(); id = first_from(after(id))) visit(id, *find(id));
  }

  std::size_t size() const { return size_; }

 private:
  static constexpr std::size_t kBlock = 256;
  static constexpr std::size_t kFew = 8;
  struct Block {
    std::array<std::optional<Task>, kBlock> tasks;
    std::size_t left = 0;
  };

  static TaskId after(TaskId id) { return TaskId{static_cast<std::uint64_t>(id) + 1}; }

  void tidy() {
    while (!blocks_.empty() && blocks_.front()->left <= kFew && end_ - first_ >= kBlock) {
      Block& block = *blocks_.front();
      for (std::size_t i = 0; block.left > 0; ++i) {
        if (!block.tasks[i]) continue;
        old_.emplace_hint(old_.end(), first_ + i, *std::move(block.tasks[i]));
        block.tasks[i].reset();
        --block.left;
      }
      spare_ = std::move(blocks_.front());
      blocks_.pop_front();
      first_ += kBlock;
    }
  }

  std::deque<std::unique_ptr<Block>> blocks_;
  std::unique_ptr<Block> spare_;
  std::uint64_t first_ = kBlock;  // of the first block; a multiple of kBlock
  std::uint64_t end_ = kBlock;
  std::map<std::uint64_t, Task> old_;
  std::size_t size_ = 0;
};

}  // namespace penstock::client
