#include "tests/support/simulation/client_judge.hpp"

#include <algorithm>

#include "proto/batch.hpp"
#include "proto/link/dialler.hpp"

namespace penstock::simulation {

void ClientJudge::before(const client::Event& event, const client::Core& core, TimePoint now) {
  must_send_soon_ = false;
  if (std::holds_alternative<client::Connected>(event)) {
    if (std::exchange(was_up_, true)) reconnected_ = now;
    is_up_ = true;
    writing_ = false;
  } else if (std::holds_alternative<client::Disconnected>(event)) {
    is_up_ = false;
    batches_.clear();
  } else if (std::holds_alternative<client::Written>(event)) {
    writing_ = false;
  } else if (const auto* const task = std::get_if<client::TaskSubmitted>(&event)) {
    must_send_soon_ = is_up_ && task->dependencies.empty() && task->input.parts.empty() &&
                      task->before.failure == nullptr && task->deadline > now;
    note_task(*task, core.next_task());
    if (task->deadline != TimePoint::max()) deadlines_[task->receiver.get()] = task->deadline;
  } else if (const auto* const batch = std::get_if<client::BatchArrived>(&event)) {
    auto sent = batches_.extract(batch->send);
    if (sent && batch->is_divided) batches_[batch->send] = {sent.mapped().at(batch->results.size())};
  } else if (const auto* const outcome = std::get_if<client::OutcomeArrived>(&event)) {
    note_outcome(*outcome);
  }
}

// An element keeps the position of its first run.
void ClientJudge::note_task(const client::TaskSubmitted& task, client::TaskId id) {
  const std::string bytes(task.input.bytes);
  if (task.input.is_run) {
    proto_batch::Reader reader(bytes);
    for (std::string_view input; reader.next(input);) ids_.try_emplace(std::string(input), id);
  } else if (task.before.failure == nullptr && task.before.position == client::TaskId{}) {
    ids_[bytes] = id;
  } else if (task.before.of_all && task.before.failure->kind == client::FailureKind::kWorkerLost) {
    suspects_.insert(task.input.bytes);
  }
}

void ClientJudge::note_outcome(const client::OutcomeArrived& outcome) {
  const auto batch = batches_.extract(outcome.send);
  const auto* const failure = std::get_if<client::FailurePtr>(&outcome.result);
  if (!batch || failure == nullptr || (*failure)->kind != client::FailureKind::kWorkerLost) return;
  suspects_.insert(batch.mapped().begin(), batch.mapped().end());
}

void ClientJudge::after(const std::vector<client::Action>& actions, const client::Core& core, TimePoint now) {
  Report& report = environment_.report;
  if (std::any_of(actions.begin(), actions.end(), client::is_sent) && std::exchange(writing_, true)) {
    report.fail("two messages are written at once");
  }
  for (const client::Action& action : actions) check(action, now);
  for (const auto& [receiver, deadline] : deadlines_) {
    if (core.next_deadline().value_or(TimePoint::max()) > deadline) report.fail("nothing ends a task at its deadline");
  }
  if (writing_) return;
  if (must_send_soon_ && core.next_deadline().value_or(TimePoint::max()) > now + proto_limits::kLongestHold) {
    report.fail("a new task is held back for too long");
  }
  if (core.load().tasks == 0 && !batches_.empty()) report.fail("a batch without tasks was not cancelled");
}

void ClientJudge::check(const client::Action& action, TimePoint now) {
  Report& report = environment_.report;
  if (const auto* const task = std::get_if<client::SendTask>(&action); task != nullptr && task->dispatch.attempts > 0) {
    const auto first = ids_.find(std::string(task->input));
    if (first == ids_.end() || !environment_.raised.contains("cannot take " + first->first)) return;
    if (task->dispatch.position > first->second) report.fail("a retried task has lost its position");
  } else if (const auto* const batch = std::get_if<client::SendBatch>(&action)) {
    batches_[batch->dispatch.send] = batch->inputs;
    for (const absl::Cord& input : batch->inputs) {
      if (suspects_.contains(input)) report.fail("a task of a lost batch is in a batch again");
    }
  } else if (const auto* const cancel = std::get_if<client::SendCancel>(&action)) {
    if (!cancel->input) batches_.erase(cancel->send);
  } else if (const auto* const end = std::get_if<client::Settle>(&action)) {
    // A task with stored inputs may get an older failure of one of them.
    const auto* const failure = std::get_if<client::FailurePtr>(&end->outcome);
    const auto deadline = deadlines_.extract(end->receiver.get());
    if (failure != nullptr && (*failure)->text.starts_with("it missed its deadline")) {
      ++environment_.interventions.missed_deadlines;
      if (!deadline || deadline.mapped() > now) report.fail("a task has failed before its deadline");
    }
    if (failure == nullptr || (*failure)->kind != client::FailureKind::kNoWorker || !end->input.parts.empty()) return;
    if (reconnected_ && now - *reconnected_ < proto_link::Policy().longest_pause) {
      report.fail("a pinned task has failed before its worker could reconnect");
    }
  }
}

}  // namespace penstock::simulation
