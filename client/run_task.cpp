// Sends consecutive elements of a stream to a worker as one task, which saves the cost of a task for each. Elements
// that fail or remain unfinished in that task are submitted again, so each gets its own result and retries.
#include "client/run_task.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "client/core/batching.hpp"
#include "client/core/run_length.hpp"
#include "penstock/task_error.hpp"
#include "proto/batch.hpp"

namespace penstock::client {
namespace {

using detail::CellPtr;
using detail::RunBuilder;
using detail::RunValues;

// Encodes the inputs as a TaskBatch, in shared memory if allocate_shared() provides some.
detail::Payload batch_of(RunValues inputs) {
  const std::size_t size = proto_batch::batch_size(inputs);
  detail::SharedMemoryPtr memory = detail::allocate_shared(size);
  std::string bytes(memory ? 0 : size, '\0');
  proto_batch::write_batch(memory ? memory->begin() : bytes.data(), inputs);
  return memory ? detail::Payload(std::move(memory)) : detail::Payload(std::move(bytes));
}

// Returns nothing if the bytes are not the result of a run of this length.
std::optional<std::vector<proto_batch::Item>> items_of(const detail::Outcome& outcome, std::size_t elements) {
  std::vector<proto_batch::Item> items(elements);
  proto_batch::Reader reader(outcome.bytes());
  std::size_t count = 0;
  while (count < elements && reader.next(items[count])) ++count;
  items.resize(count);
  // A divided run must lack at least the result of its straggler, and any other run must have at least one result.
  if (!reader.done() || items.size() == (outcome.is_divided ? elements : 0)) return std::nullopt;
  return items;
}

// Submits runs of one plan, and handles their outcomes. It is a small value that each callback copies. Elements that
// are submitted again keep the position of their run in the queue.
class RunTask {
 public:
  RunTask(PlanPtr plan, detail::Want want, TaskId position)
      : plan_(std::move(plan)), want_(want), position_(position) {}

  // Divides the inputs into runs of about equal length.
  CellPtr submit(RunPort& port, RunValues inputs) const {
    const std::size_t most = port.longest_run(plan_, want_);
    const std::size_t runs = (inputs.size() + most - 1) / most;
    const std::size_t length = (inputs.size() + runs - 1) / runs;
    RunBuilder all(nullptr, {}, 0);
    while (!inputs.empty()) {
      const RunValues next = inputs.first(fitting(inputs.first(std::min(length, inputs.size()))));
      inputs = inputs.subspan(next.size());
      if (next.size() == 1 || std::ranges::all_of(next, &std::string_view::empty)) {
        for (const std::string_view input : next) add_alone(port, input, {position_}, all);
      } else {
        all.add(next.size(), submit_whole(port, next));
      }
    }
    return all.take();
  }

 private:
  // Returns the number of inputs that are small enough for one run, or 1.
  static std::size_t fitting(RunValues inputs) {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < inputs.size() && bytes < 2 * kRunBytes; bytes += inputs[count++].size()) {
      if (inputs[count].size() > kLargestInRun) break;
    }
    return std::max<std::size_t>(count, 1);
  }

  // Submits one element as a task of its own. `before` has its position in the queue, and its failure in the run, if
  // any.
  void add_alone(RunPort& port, std::string_view input, InRun before, RunBuilder& all) const {
    if (input.empty()) return all.add(std::string_view());  // a filter has dropped the element before
    all.add(1, port.submit_one(plan_, std::string(input), want_, std::move(before)));
  }

  // Submits the inputs as one task. Unless the run has a position already, the id of that task becomes its position.
  CellPtr submit_whole(RunPort& port, RunValues inputs) const {
    RunPort::Submitted task = port.submit_whole(plan_, batch_of(inputs), position_);
    const RunTask placed(plan_, want_, position_ != TaskId{} ? position_ : TaskId{task.cell->id});
    return placed.await(port, std::move(task), inputs.size());
  }

  // Awaits the slow element of a divided run of so many elements. Its result arrives like that of a run of one element.
  CellPtr await_straggler(RunPort& port, CellPtr cell, std::string_view input, std::size_t elements) const {
    RunTask slow = *this;
    slow.divided_from_ = elements;
    return slow.await(port, {std::move(cell), absl::Cord(std::string(batch_of({&input, 1}).view()))}, 1);
  }

  // Returns a cell that gets the results of the task's elements, including those that must be submitted again.
  CellPtr await(RunPort& port, RunPort::Submitted task, std::size_t elements) const {
    auto result = std::make_shared<detail::Cell>();
    const CellPtr cell = task.cell;
    result->follow(cell);
    cell->watch([placed = *this, weak = port.weak_port(), task = std::move(task), elements, result]() mutable {
      const auto alive = weak.lock();
      const detail::Outcome& outcome = task.cell->outcome();
      // An error without `failed` is a cancellation. The worker may have divided the run before the cancellation
      // reached it, so the straggler must be cancelled too.
      const bool is_cancelled = result->settled() || (outcome.error && !outcome.failed);
      if (is_cancelled && alive && task.straggler) alive->cancel_part(task.straggler);
      if (outcome.error && (!alive || !outcome.failed)) return result->settle({"", outcome.error, {}});
      if (!alive)
        return result->settle(
            {"", make_task_error({TaskErrorKind::kCancelled, "", "the client is closed", "", "", 0}), {}});
      if (is_cancelled) return;
      const CellPtr all = placed.finished(*alive, task, elements);
      detail::forward(all, result);
      // The result was cancelled while finished() submitted new tasks, so these must be cancelled too.
      if (result->settled() && result->outcome().error) {
        detail::cancel_deeply(all, [&](const CellPtr& part) { alive->cancel_part(part); });
      }
    });
    return result;
  }

  // Returns the cell for the elements of a finished task. It submits failed elements alone, and those that have not
  // begun as new runs.
  CellPtr finished(RunPort& port, RunPort::Submitted& task, std::size_t elements) const {
    const detail::Outcome& outcome = task.cell->outcome();
    if (outcome.error) return split(port, task, static_cast<const FailedRun&>(*outcome.failed).failure);
    const auto read = items_of(outcome, elements);
    if (!read) {
      if (outcome.is_divided) port.cancel_part(task.straggler);
      return split(port, task, {FailureKind::kBadArguments, "", "the results of the run cannot be read"});
    }
    const std::vector<proto_batch::Item>& items = *read;
    // If a straggler has not run for long, the system has probably just suspended its thread. Its time is then shared
    // by all elements of its former run, so that later runs do not become short. Otherwise the weight is 1.
    const std::size_t weight = sharers_of_divided(outcome.run, divided_from_);
    const std::size_t timed = std::max<std::size_t>(weight * items.size(), 1);
    if (!outcome.is_divided) port.measured(plan_, outcome.run, timed, weight * outcome.bytes().size());
    const bool is_complete = items.size() == elements && std::ranges::none_of(items, &proto_batch::Item::failed);
    const std::vector<std::string_view> inputs = is_complete ? std::vector<std::string_view>() : inputs_of(task);
    // The cell has, in this order, the elements that have run, the straggler, and the elements that have not begun.
    RunBuilder all(task.cell, outcome.run / static_cast<Duration::rep>(timed), is_complete ? elements : 0);
    for (std::size_t i = 0; i < items.size(); ++i) {
      if (items[i].failed) {
        add_alone(port, inputs[i], {position_, port.failure_of(items[i].bytes)}, all);
      } else {
        all.add(items[i].bytes);
      }
    }
    if (outcome.is_divided) all.add(1, await_straggler(port, task.straggler, inputs[items.size()], elements));
    const std::size_t begun = items.size() + (outcome.is_divided ? 1 : 0);
    if (begun < elements) all.add(elements - begun, submit(port, RunValues(inputs).subspan(begun)));
    return all.take();
  }

  // Makes each element of a run that has failed as a whole a separate task.
  CellPtr split(RunPort& port, RunPort::Submitted& task, const Failure& failure) const {
    RunBuilder all(nullptr, {}, 0);
    for (const std::string_view input : inputs_of(task)) {
      // `true` says that the whole run has failed, so this element need not be the cause.
      add_alone(port, input, {position_, std::make_unique<Failure>(failure), true}, all);
    }
    return all.take();
  }

  static std::vector<std::string_view> inputs_of(RunPort::Submitted& task) {
    const absl::string_view batch = task.batch.Flatten();
    std::vector<std::string_view> inputs;
    proto_batch::Reader reader({batch.data(), batch.size()});
    for (std::string_view input; reader.next(input);) inputs.push_back(input);
    return inputs;
  }

  PlanPtr plan_;
  detail::Want want_;
  TaskId position_;               // the position in the queue; 0 means after all earlier tasks
  std::size_t divided_from_ = 1;  // for a straggler, the length of its run
};

}  // namespace

CellPtr submit_run(RunPort& port, const PlanPtr& plan, RunValues inputs, detail::Want want) {
  return RunTask(plan, want, TaskId{}).submit(port, inputs);
}

}  // namespace penstock::client
