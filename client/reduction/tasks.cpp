// Submits the tasks of transform_reduce(), and takes their results in order.
#include <algorithm>
#include <condition_variable>
#include <deque>
#include <utility>
#include <vector>

#include "client/reduction/copied_payload.hpp"
#include "client/reduction/recent_calls.hpp"
#include "client/reduction/task_length.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/reduction/reduction.hpp"
#include "penstock/detail/reduction/task.hpp"
#include "penstock/detail/tasks/task_host.hpp"
#include "penstock/future.hpp"

namespace penstock::detail {
namespace {

// The tasks of one call whose results have not been taken, in the order of their elements. It cancels them when it is
// destroyed. One thread uses it.
class ReductionTasks {
 public:
  struct Task {
    CellPtr cell;
    Positions positions;
  };

  explicit ReductionTasks(TaskPort& port) : port_(port) {}
  ~ReductionTasks() { cancel_from(0); }
  ReductionTasks(const ReductionTasks&) = delete;
  ReductionTasks& operator=(const ReductionTasks&) = delete;

  bool empty() const { return tasks_.empty(); }

  bool has_room(unsigned threads) const {
    // Workers should find their next task waiting. The results behind a slow task must wait too, so the second limit is higher.
    constexpr std::size_t kUnfinishedForThread = 3;
    constexpr std::size_t kStoredForThread = 32;
    const std::size_t count = std::max(threads, 1U);
    return !has_failed_ && unfinished_ < kUnfinishedForThread * count && tasks_.size() < kStoredForThread * count;
  }

  void add(const Task& task) {
    tasks_.push_back(task);
    ++unfinished_;
    task.cell->watch([news = news_, cell = std::weak_ptr(task.cell), positions = task.positions] {
      const MutexLock lock(news->mutex);
      news->finished.push_back({cell.lock(), positions});
      news->changed.notify_all();
    });
  }

  // Waits until a task has finished. It also returns after a moment, because new workers make room for more tasks.
  void wait(client::TaskLength& length) {
    constexpr std::chrono::milliseconds kLongestWait{50};
    const TimePoint end = end_after(kLongestWait);
    const auto has_news = [this] {
      news_->mutex.assume_held();
      return !news_->finished.empty();
    };
    if (!wait_in_task(news_->mutex, news_->changed, end, has_news) && std::chrono::steady_clock::now() < end)
      throw_stopped();
    for (const Task& task : take_news()) {
      --unfinished_;
      if (!task.cell) continue;
      if (!task.cell->outcome().error) {
        length.finished(task.positions.count, task.cell->outcome().run);
      } else {  // only an earlier task can have the first error
        has_failed_ = true;
        cancel_from(static_cast<std::size_t>(std::ranges::find(tasks_, task.cell, &Task::cell) - tasks_.begin()));
      }
    }
  }

  // Passes on the results at the front. Throws the error of a task there.
  void deliver(Reduction::Take take) {
    for (; !tasks_.empty() && tasks_.front().cell->settled(); tasks_.pop_front()) {
      const Outcome& outcome = tasks_.front().cell->outcome();
      if (outcome.error) std::rethrow_exception(outcome.error);
      Decoder in = decoder_of(outcome);
      for (Positions left = tasks_.front().positions; left.count > 0;) take(in, left.take_subtree());
      if (!in.has_read_all()) check_decoded(in);
    }
  }

 private:
  struct News {
    Mutex mutex;
    std::condition_variable changed;
    std::vector<Task> finished PENSTOCK_GUARDED_BY(mutex);
  };

  std::vector<Task> take_news() {
    const MutexLock lock(news_->mutex);
    return std::exchange(news_->finished, {});
  }

  // The last one goes first, so that no queued task starts in the place of a cancelled one.
  void cancel_from(std::size_t first) {
    for (std::size_t i = tasks_.size(); i > first; --i) {
      if (!tasks_[i - 1].cell->settled()) port_.cancel(tasks_[i - 1].cell);
    }
  }

  TaskPort& port_;
  const std::shared_ptr<News> news_ = std::make_shared<News>();
  std::deque<Task> tasks_;
  std::size_t unfinished_ = 0;
  bool has_failed_ = false;
};

// A call leaves this for the next one. Pointers to different functions can have the same type of task.
struct Measured {
  std::string function;
  client::TaskLength length;
};

}  // namespace

void Reduction::run(RangeReader& range, absl::FunctionRef<void()> wait_for_room, Take take) {
  plan_ = make_plan();
  const std::string& function = plan_->stages().front().function;
  const auto last_call =
      std::static_pointer_cast<const Measured>(RecentCalls::all().find(*port_, entry_, RecentCalls::kTaskLengthSlot));
  // Other arguments may make the same function much slower, and then a long task would exceed its timeout.
  const bool is_alike = last_call && last_call->function == function && options_.timeout <= Duration::zero();
  client::TaskLength length(range.length(), is_alike ? &last_call->length : nullptr);
  ReductionTasks tasks(*port_);
  std::uint64_t position = 0;
  bool has_more = true;
  while (has_more || !tasks.empty()) {
    const unsigned threads = port_->threads();
    while (has_more && tasks.has_room(threads)) {
      const std::uint64_t wanted = length.at(position, threads);
      const auto [count, bytes] = range.read(wanted);
      has_more = count == wanted && position + count != range.length();
      if (count == 0) break;
      std::string head;
      encode(position, head);
      encode(count, head);
      encode(!has_more, head);
      wait_for_room();
      Encoded input(written_payload(std::move(head), bytes, [&](char* out) { range.write(out); }));
      input.uses = uses_;
      input.deadline = deadline_;
      // The end of the last call's plan travels with the first task, and so needs no messages of its own.
      if (position == 0 && objects_.empty()) RecentCalls::all().drop(*port_, entry_, RecentCalls::kPlanSlot);
      tasks.add({port_->submit(plan_, std::move(input), Want::kHere), {position, count, !has_more}});
      length.sent(count, bytes);
      position += count;
    }
    if (has_more || !tasks.empty()) tasks.wait(length);
    tasks.deliver(take);
  }
  RecentCalls::all().keep(*port_, entry_, RecentCalls::kTaskLengthSlot,
                          std::make_shared<Measured>(Measured{function, length}));
}

void decode_reduction_input(Decoder& in, Value& value) {
  auto& input = value.emplace<ReductionInput>();
  input.owner = in.owner();
  auto& [first, count, ends_range] = input.positions;
  if (!in.read(first) || !in.read(count) || !in.read(ends_range) || !in.take(in.left(), input.elements)) return;
  if (count == 0) in.fail("the task has no elements");
}

void throw_bad_elements(const Decoder& in) { throw BadInput(in.error()); }

}  // namespace penstock::detail
