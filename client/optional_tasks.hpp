// Lists tasks that the client can do without, so that the Driver can cancel them instead of waiting for workers. For
// example, if a stream has no function for workers to run, the client can parse the blocks of its file itself. So it
// cancels the tasks of these blocks when workers are missing. TaskPort::make_optional() marks a task as optional.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "penstock/detail/cell.hpp"
#include "penstock/detail/mutex.hpp"

namespace penstock::client {

// A list of weak references to the cells of such tasks. A cell receives the result of its task. Thread-safe.
class OptionalTasks {
 public:
  void add(const detail::CellPtr& cell) {
    const detail::MutexLock lock(mutex_);
    std::erase_if(cells_, [](const auto& each) { return each.expired(); });
    cells_.push_back(cell);
  }

  std::vector<detail::CellPtr> unfinished() const {
    std::vector<detail::CellPtr> all;
    const detail::MutexLock lock(mutex_);
    for (const auto& each : cells_) {
      if (detail::CellPtr cell = each.lock(); cell && !cell->settled()) all.push_back(std::move(cell));
    }
    return all;
  }

 private:
  mutable detail::Mutex mutex_;
  std::vector<std::weak_ptr<detail::Cell>> cells_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::client
