// Waits for the first of several tasks. A program often calls wait_first() again and again with nearly the same futures.
// So each thread has one series of waits, which their cells remember, and a further call only reads the cells.
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/functional/function_ref.h"
#include "penstock/detail/cell.hpp"
#include "penstock/detail/fork.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::detail {
namespace {

std::atomic<std::uint64_t> last_series_of_waits{0};

struct WaitsOfThread {
  WaitsOfThread() = default;
  WaitsOfThread(const WaitsOfThread&) = delete;
  WaitsOfThread& operator=(const WaitsOfThread&) = delete;
  ~WaitsOfThread() {
    have_ended = true;
    series->end();
  }

  // The destructors of static objects may still wait.
  static inline thread_local bool have_ended = false;
  const std::shared_ptr<FirstSettled> series = std::make_shared<FirstSettled>();
};

// Returns an object whose next tell() calls `then`. In the child of a fork(), watch() must run for each cell again,
// because it settles the cell with an error.
std::shared_ptr<FirstSettled> next_wait(FirstSettled::Then then) {
  if (WaitsOfThread::have_ended || cluster_stayed_in_parent()) return std::make_shared<FirstSettled>(std::move(then));
  static const thread_local WaitsOfThread waits;
  waits.series->expect(std::move(then));
  return waits.series;
}

}  // namespace

FirstSettled::FirstSettled() : series_(++last_series_of_waits) {}

void FirstSettled::tell(std::size_t index) {
  if (series_ == 0) end();
  if (const std::unique_ptr<Then> then{then_.exchange(nullptr)}) (*then)(index);
}

std::size_t wait_for_first_cell(const std::weak_ptr<TaskPort>& port, std::size_t count,
                                absl::FunctionRef<Cell&(std::size_t)> cell_at) {
  struct Answer {
    std::size_t index = 0;
    Cell given;
  };
  for (;;) {
    const auto answer = std::make_shared<Answer>();
    const std::shared_ptr<FirstSettled> first = next_wait([answer](std::size_t index) {
      answer->index = index;
      answer->given.settle({});
    });
    for (std::size_t i = 0; i < count && !answer->given.settled(); ++i) {
      if (Cell& cell = cell_at(i); !cell.will_tell(*first)) cell.watch(first, i);
    }
    wait_for_cell(port, answer->given);
    // A cell keeps the index of its first wait in the series. If that is out of date, the next round finds the right one.
    if (answer->index < count && cell_at(answer->index).settled()) return answer->index;
  }
}

}  // namespace penstock::detail
