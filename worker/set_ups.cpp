#include "worker/set_ups.hpp"

#include <utility>
#include <variant>

#include "absl/cleanup/cleanup.h"

#include <penstock/detail/tasks/task_host.hpp>

#include "worker/wire.hpp"

namespace penstock::worker {

void SetUps::define(const std::string& serialised, const Binder& bind) {
  v1::SetUps message;
  if (is_defined_ || !message.ParseFromString(serialised)) return;
  for (v1::SetUps::Call& call : *message.mutable_calls()) {
    const detail::Stage stage = wire::decode_stage(*call.mutable_stage());
    calls_.push_back({"set_up(" + stage.function + ")", bind({&stage, 1}), std::move(*call.mutable_input())});
  }
  is_defined_ = true;
}

std::optional<Failure> SetUps::run() {
  if (!is_defined_) {
    return Failure{.kind = FailureKind::kNoWorker,
                   .text = "the functions of set_up() have not reached this process, because their client has left"};
  }
  for (std::size_t index = made_; index < calls_.size(); index = made_) {
    std::optional<Failure> failure = make_next_call(index);
    if (!failure) continue;
    // A missing broadcast value is no failure of the function. The client sends it, and then the task again.
    if (failure->kind != FailureKind::kInputLost) {
      failure->task = calls_[index].name;
      failure->outage = failure->in_setup = detail::task_context().has_setup_failed = true;
    }
    return failure;
  }
  return std::nullopt;
}

// Does nothing if another thread makes the call first.
std::optional<Failure> SetUps::make_next_call(std::size_t index) {
  const Call& call = calls_[index];
  const detail::TaskSetup setup(call.name);
  const detail::MutexLock lock(calling_);
  if (made_ > index) return std::nullopt;
  // The meter counts the stages of the task, and the call is none of them.
  detail::TaskContext& context = detail::task_context();
  const absl::Cleanup restore = [&context, meter = std::exchange(context.meter, nullptr)] {
    context.meter = meter;
    context.runs_set_ups = false;
  };
  context.runs_set_ups = true;
  Result result = call.function(TaskInput(call.input));
  if (auto* const failure = std::get_if<Failure>(&result)) return std::move(*failure);
  ++made_;
  return std::nullopt;
}

Binder after_set_ups(std::shared_ptr<SetUps> set_ups, Binder bind) {
  return [set_ups = std::move(set_ups), bind = std::move(bind)](std::span<const detail::Stage> stages) -> PlanFunction {
    // The stages that every worker has only move values, which the set-ups themselves may need.
    if (stages.front().module.empty()) return bind(stages);
    return [set_ups, run = bind(stages)](const TaskInput& input) -> Result {
      if (std::optional<Failure> failure = set_ups->run()) return *std::move(failure);
      return run(input);
    };
  };
}

}  // namespace penstock::worker
