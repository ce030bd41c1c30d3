#include "worker/set_ups.hpp"

#include <utility>
#include <variant>

#include "absl/cleanup/cleanup.h"

#include <penstock/detail/tasks/task_host.hpp>

#include "worker/wire.hpp"

namespace penstock::worker {

void SetUps::define(const std::string& serialised, const Binder& bind) {
  if (!is_defined_) is_defined_ = append(serialised, bind);
}

void SetUps::repeat(std::uint32_t number, const std::string& serialised, const Binder& bind) {
  if (number < next_number_) return;
  next_number_ = number + 1;
  append(serialised, bind);
}

bool SetUps::append(const std::string& serialised, const Binder& bind) {
  v1::SetUps message;
  if (!message.ParseFromString(serialised)) return false;
  const detail::MutexLock lock(mutex_);
  for (v1::SetUps::Call& call : *message.mutable_calls()) {
    const detail::Stage stage = wire::decode_stage(*call.mutable_stage());
    calls_.push_back({(call.is_repeated() ? "run_on_all(" : "set_up(") + stage.function + ")", bind({&stage, 1}),
                      std::move(*call.mutable_input())});
  }
  if (message.is_incomplete()) {
    const auto refuse = [](const TaskInput&) -> Result {
      return Failure{.kind = FailureKind::kNoWorker,
                     .text =
                         "a new process cannot repeat more than 10,000 calls of run_on_all(), or 256 MiB of "
                         "their arguments. Pass changing values as arguments of the tasks. If a function need "
                         "not be repeated, let it return a value"};
    };
    calls_.push_back({"run_on_all()", refuse, ""});
  }
  count_ = calls_.size();
  return true;
}

const SetUps::Call& SetUps::call_at(std::size_t index) {
  const detail::MutexLock lock(mutex_);
  return calls_[index];
}

std::optional<Failure> SetUps::run() {
  if (!is_defined_) {
    return Failure{.kind = FailureKind::kNoWorker,
                   .text = "the functions of set_up() have not reached this process, because their client has left"};
  }
  for (std::size_t index = made_; index < count_; index = made_) {
    std::optional<Failure> failure = make_next_call(index);
    if (!failure) continue;
    // A missing broadcast value is no failure of the function. The client sends it, and then the task again.
    if (failure->kind != FailureKind::kInputLost) {
      failure->task = call_at(index).name;
      failure->outage = failure->in_setup = detail::task_context().has_setup_failed = true;
    }
    return failure;
  }
  return std::nullopt;
}

// Does nothing if another thread makes the call first.
std::optional<Failure> SetUps::make_next_call(std::size_t index) {
  const Call& call = call_at(index);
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
      if (set_ups->are_made()) return run(input);
      if (std::optional<Failure> failure = set_ups->run()) return *std::move(failure);
      return run(input);
    };
  };
}

}  // namespace penstock::worker
