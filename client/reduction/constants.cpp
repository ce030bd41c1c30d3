// How the extra arguments of transform_reduce() reach each worker once. Small ones are constants of the call's plan, and
// large ones are broadcast values. An iterative program passes the same large value in each call, so the client keeps it
// for a moment, and sends it again only if its bytes have changed.
#include <algorithm>
#include <chrono>
#include <limits>

#include "client/log.hpp"
#include "client/reduction/copied_payload.hpp"
#include "client/reduction/recent_calls.hpp"
#include "penstock/detail/reduction/reduction.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/detail/tasks/task_context.hpp"
#include "proto/limits.hpp"
#include "proto/values/shared_bytes.hpp"

namespace penstock::detail {

struct Reduction::LargeArgument {
  std::string name;
  Payload bytes;
  std::shared_ptr<const void> broadcast;
};

Reduction::Reduction(PortPtr port, const TaskOptions& options, const TaskEntry& entry, std::string functions)
    : port_(std::move(port)),
      options_(options),
      entry_(entry),
      deadline_(deadline_of(options)),
      constants_(std::move(functions)) {}

Reduction::~Reduction() {
  for (std::size_t i = 0; i < large_.size(); ++i) {
    if (large_[i]) RecentCalls::all().keep(*port_, entry_, i, std::move(large_[i]));
  }
  if (!plan_) return;
  const auto slot = RecentCalls::all().keep(*port_, entry_, RecentCalls::kPlanSlot, std::move(plan_));
  // Workers keep the objects of per_worker() while a plan has them, so the last plan lives as long as their handles.
  for (const auto& object : objects_) object->keep(slot);
}

std::string_view Reduction::bytes_of_last_call() {
  last_ = std::static_pointer_cast<const LargeArgument>(RecentCalls::all().find(*port_, entry_, large_.size()));
  return last_ ? last_->bytes.view() : std::string_view();
}

std::string Reduction::buffer_for_argument() {
  std::string buffer;
  buffer.reserve(bytes_of_last_call().size());
  return buffer;
}

void Reduction::add_as_in_last_call() {
  encode(last_->name, constants_);
  uses_.push_back(last_->broadcast);
  large_.push_back(std::move(last_));
}

void Reduction::add_encoded(CallArguments encoded) {
  for (const auto& use : encoded.take_uses()) uses_.push_back(use);
  Payload bytes = joined(encoded.take());
  if (bytes.size() <= proto_limits::kMaxInlineBytes) {
    encode(std::string(), constants_);
    constants_ += bytes.view();
    large_.emplace_back();
    return;
  }
  if (!last_ || last_->bytes.view() != bytes.view()) {
    if (!bytes.memory()) bytes = copied_payload(bytes.view());
    std::string name = proto_values::unique_name();
    auto broadcast = port_->broadcast(name, bytes);
    last_ =
        std::make_shared<const LargeArgument>(LargeArgument{std::move(name), std::move(bytes), std::move(broadcast)});
  }
  add_as_in_last_call();
}

// Replaces the futures among the pieces with their results.
Payload Reduction::joined(std::vector<CallArguments::Piece> pieces) const {
  if (pieces.size() == 1 && !pieces.front().cell) return std::move(pieces.front().bytes);
  for (CallArguments::Piece& piece : pieces) {
    if (piece.cell) piece.cell = here(port_, piece.cell);
  }
  std::string all;
  for (const CallArguments::Piece& piece : pieces) {
    if (piece.cell && deadline_ == TimePoint::max()) piece.cell->wait();
    if (piece.cell && !piece.cell->settled() && !piece.cell->wait_for(deadline_ - std::chrono::steady_clock::now())) {
      std::rethrow_exception(
          make_task_error({TaskErrorKind::kTimedOut, "", "it missed its deadline before its arguments were ready",
                           entry_.function(constants_), "", 0}));
    }
    if (piece.cell && piece.cell->outcome().error) std::rethrow_exception(piece.cell->outcome().error);
    const std::string_view bytes = piece.cell ? piece.cell->outcome().bytes() : piece.bytes.view();
    if (pieces.size() == 1) return copied_payload(bytes);
    all += bytes;
  }
  return all;
}

// Each call has its own plan. The plans that calls share would keep the arguments of hundreds of old calls.
PlanPtr Reduction::make_plan() {
  auto stage = make_stage(entry_, std::move(constants_));
  if (!stage.ok()) throw Error(std::string(stage.status().message()));
  TaskOptions options = options_;
  options.deadline.reset();
  options.batch = 1;  // short elements already share a task, and batches would need a second copy of the constants
  // As with submit(), the tasks of a task come first, so that few tasks wait.
  if (const TaskContext& task = task_context(); task.host != nullptr && task.priority < std::numeric_limits<int>::max())
    options.priority = std::max(options.priority, task.priority + 1);
  return port_->make_plan({*std::move(stage)}, std::move(options));
}

bool are_same_in_any_order(std::string first, std::string second) {
  if (first == second) return true;
  std::ranges::sort(first);
  std::ranges::sort(second);
  return first == second;
}

void throw_no_neutral_value() {
  throw Error(
      "transform_reduce(): the function's result does not have the type T of `initial`, so tasks need a neutral "
      "T to begin with. But `initial` changes when it is combined with itself or with T{}. Pass a neutral `initial` "
      "and combine your value with the result, or let the function return a T");
}

}  // namespace penstock::detail
