// Runs one batch of map_batches() as a task, and gives each element its result. If the batch fails, smaller parts of it
// run again, so that only the bad elements fail.
#include "client/streams/batch_call.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "client/streams/outage_waits.hpp"
#include "client/streams/remote_outcome.hpp"
#include "penstock/task.hpp"

namespace penstock::detail {
namespace {

using BatchElements = std::vector<BatchElement>;

void submit_parts(const BatchCall& call, const BatchElements& elements, std::size_t size) {
  for (std::size_t first = 0; first < elements.size(); first += size) {
    const BatchElement* const begin = &elements[first];
    submit_batch(call, {begin, begin + std::min(size, elements.size() - first)});
  }
}

// Gives each element of a run its own cell, because they may now end differently.
BatchElements one_by_one(const BatchElements& elements) {
  BatchElements singles;
  for (const BatchElement& element : elements) {
    if (element.count == 1) {
      singles.push_back(element);
    } else if (!element.result->settled()) {
      RunBuilder parts(nullptr, {}, 0);
      for (std::size_t i = 0; i < element.count; ++i)
        parts.add(
            1, singles.emplace_back(BatchElement{element.input, element.index + i, std::make_shared<Cell>()}).result);
      element.result->settle(parts.take()->outcome());
    }
  }
  return singles;
}

std::size_t count_of(const BatchElements& elements) {
  std::size_t count = 0;
  for (const BatchElement& element : elements) count += element.count;
  return count;
}

// Submits a failed batch again in smaller parts. The elements fail only if the batch has one element, or if the error
// is an outage or no TaskError.
void batch_failed(const BatchCall& call, const BatchElements& with_runs, std::exception_ptr error, Duration run) {
  const BatchElements elements = one_by_one(with_runs);
  try {
    std::rethrow_exception(error);
  } catch (const TaskError& failed) {
    if (count_of(with_runs) > 1 && !failed.is_outage()) {
      // Each further split would cost three more workers, or another timeout.
      const bool is_costly = failed.kind() == TaskErrorKind::kWorkerLost || failed.kind() == TaskErrorKind::kTimedOut;
      return submit_parts(call, elements, is_costly ? 1 : (elements.size() + 1) / 2);
    }
    TaskErrorInfo info = failed.info();
    info.node = call.node;
    error = make_task_error(std::move(info));
  } catch (...) {  // other errors have no field for the node's name
  }
  for (const BatchElement& element : elements) element.result->settle({"", error, run});
}

// Gives each element its result. It does nothing if all results have settled already, because they were cancelled.
void batch_finished(const BatchCall& call, const BatchElements& elements, const CellPtr& task) {
  if (std::ranges::all_of(elements, [](const BatchElement& each) { return each.result->settled(); })) return;
  const std::string& function = call.plan->stages().front().function;
  const Outcome& outcome = task->outcome();
  const std::size_t count = count_of(elements);
  const Duration each = outcome.run / static_cast<Duration::rep>(count);
  if (outcome.error) return batch_failed(call, elements, outcome.error, each);
  // The outcome is an encoded FlattenOutput.
  Decoder in(outcome.bytes());
  std::size_t items = 0;
  std::vector<std::string_view> values(in.length(items, sizeof(std::uint64_t)) ? items : 0);
  for (std::string_view& value : values) in.view(value);
  if (const std::string error = in.error(); !error.empty() || items != count) {
    return batch_failed(call, elements,
                        bad_result(function, error.empty() ? "it has a wrong number of elements" : error), each);
  }
  auto next = values.begin();
  for (const BatchElement& element : elements) {
    const auto first = std::exchange(next, next + static_cast<std::ptrdiff_t>(element.count));
    element.result->settle(outcome_of({first, next}, task, each));
  }
}

// Cancels the task when all of its results have settled. If only some elements are cancelled, the others still need the
// task.
void cancel_with_last_result(const PortPtr& port, const CellPtr& task, const BatchElements& elements) {
  struct Interest {
    std::weak_ptr<TaskPort> port;
    std::weak_ptr<Cell> task;
    std::atomic<std::size_t> results;
  };
  const std::shared_ptr<Interest> interest(new Interest{port, task, {elements.size()}});
  for (const BatchElement& element : elements) {
    element.result->watch([interest] {
      const CellPtr unwanted = --interest->results == 0 ? interest->task.lock() : nullptr;
      const PortPtr alive = unwanted && !unwanted->settled() ? interest->port.lock() : nullptr;
      if (alive) cancel_all(alive, {unwanted});
    });
  }
}

}  // namespace

void submit_batch(const BatchCall& call, std::vector<BatchElement> elements) {
  Encoded batch;
  encode_length(count_of(elements), batch.bytes);
  for (const BatchElement& element : elements) {
    const Outcome& input = element.input->outcome();
    // `many` means that the cell has the values of a whole run, of which the element is one.
    if (input.many) {
      for (std::size_t i = 0; i < element.count; ++i) batch.bytes += input.many->values[element.index + i];
    } else {
      batch.add(input);
    }
  }
  const CellPtr task =
      waiting_out(call.port, call.port->submit(call.plan, std::move(batch), Want::kHere), Want::kHere, call.waits_for);
  cancel_with_last_result(call.port, task, elements);
  task->watch([call, task, elements = std::move(elements)] { batch_finished(call, elements, task); });
}

}  // namespace penstock::detail
