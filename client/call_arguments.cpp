#include "penstock/detail/call_arguments.hpp"

#include <algorithm>
#include <atomic>
#include <memory>

#include "penstock/task_error.hpp"

namespace penstock::detail {
namespace {

using Pieces = std::vector<CallArguments::Piece>;

// Submits a task when its last argument is available. It takes the position of the last task that has made an argument, so a
// graph runs depth first, and results are used before further ones are made.
class Waiting : public std::enable_shared_from_this<Waiting> {
 public:
  Waiting(PortPtr port, PlanPtr plan, Pieces pieces, Few<std::shared_ptr<const void>> uses, TimePoint deadline)
      : port_(port),
        plan_(std::move(plan)),
        pieces_(std::move(pieces)),
        uses_(std::move(uses)),
        deadline_(deadline),
        expected_(port->expect_task(bytes())) {}

  CellPtr start(TaskPort& port) {
    result_->watch([weak = weak_from_this()] {  // a cancelled task takes no room
      if (const auto self = weak.lock(); self && !self->is_over_.exchange(true)) self->expected_.reset();
    });
    expiry_ = port.expire(result_, *plan_, deadline_);
    for (const auto& piece : pieces_) {
      missing_ += piece.cell != nullptr;
      // A small result that is here already frees no memory, so its user need not overtake other tasks.
      follows_inputs_ =
          follows_inputs_ || (piece.cell && (!piece.cell->settled() || !piece.cell->outcome().kept.empty()));
    }
    for (const auto& piece : pieces_) {
      if (piece.cell) {
        piece.cell->is_shared = true;
        piece.cell->watch([self = shared_from_this()] {
          if (--self->missing_ == 0) self->submit();
        });
      }
    }
    return result_;
  }

 private:
  void submit() {
    if (is_over_.exchange(true)) return;
    const auto expected = std::move(expected_);  // until it is submitted
    if (result_->settled()) return;              // cancelled
    Encoded input;
    input.uses = uses_;
    input.deadline = deadline_;
    for (const auto& piece : pieces_) {
      // Without outcome.failed: retry() is for the argument's task, because this one never ran.
      if (piece.cell && piece.cell->outcome().error) {
        return result_->settle({"", piece.cell->outcome().error, {}});
      }
      if (piece.cell) {
        input.add(piece.cell->outcome());
        if (follows_inputs_) input.position = std::max(input.position, piece.cell->position.load());
      } else {
        input.bytes += piece.bytes.view();
      }
    }
    const auto port = port_.lock();
    if (!port) {
      return result_->settle(
          {"",
           make_task_error({TaskErrorKind::kCancelled, "", "its client was closed before its arguments were ready",
                            plan_->stages()[0].function, "", 0}),
           {}});
    }
    auto cell = port->submit(plan_, std::move(input), Want::kAnywhere);
    result_->position = cell->position.load();
    cell->watch([cell, result = result_] { result->settle(cell->outcome()); });
    result_->watch([cell, weak = port_] {
      const auto alive = weak.lock();
      if (alive && !cell->settled()) alive->cancel(cell);
    });
  }

  // The size of the arguments that are available already.
  std::size_t bytes() const {
    std::size_t all = 0;
    for (const auto& piece : pieces_) all += piece.bytes.size();
    return all;
  }

  const std::weak_ptr<TaskPort> port_;  // weak, because futures do not keep their client alive
  const PlanPtr plan_;
  const Pieces pieces_;
  const Few<std::shared_ptr<const void>> uses_;
  const TimePoint deadline_;
  std::atomic<bool> is_over_{false};  // the wait for the arguments
  bool follows_inputs_ = false;
  std::shared_ptr<void> expected_;
  std::shared_ptr<void> expiry_;
  const CellPtr result_ = std::make_shared<Cell>();
  std::atomic<std::size_t> missing_{0};
};

}  // namespace

void CallArguments::end_piece() {
  if (bytes_.empty() && runs_.empty()) return;
  pieces_.push_back({runs_.join(std::move(bytes_)), nullptr});
  bytes_.clear();
}

std::vector<CallArguments::Piece> CallArguments::take() {
  end_piece();
  if (pieces_.empty()) pieces_.emplace_back();
  return std::move(pieces_);
}

std::string CallArguments::constants_of(const CallSpec& call) const {
  std::string constants = call.constants;
  for (const auto& object : objects_) constants += object->arguments();
  return constants;
}

PlanPtr CallArguments::plan_of(TaskPort& port, const CallSpec& call, const TaskOptions& options) const {
  if (objects_.empty()) return port.call_plan(*call.entry, call.constants, options);
  PlanPtr plan = port.brief_call_plan(*call.entry, constants_of(call), options);
  for (const auto& object : objects_) object->keep(plan);
  return plan;
}

CellPtr submit_with(const PortPtr& port, const PlanPtr& plan, CallArguments arguments, TimePoint deadline) {
  Pieces pieces = arguments.take();
  if (pieces.size() == 1 && !pieces.front().cell) {
    Encoded input(std::move(pieces.front().bytes));
    input.uses = arguments.take_uses();
    input.deadline = deadline;
    auto cell = port->submit(plan, std::move(input), Want::kAnywhere);
    note_submitted(port, cell);
    return cell;
  }
  auto cell = std::make_shared<Waiting>(port, plan, std::move(pieces), arguments.take_uses(), deadline)->start(*port);
  note_submitted(port, cell);
  return cell;
}

}  // namespace penstock::detail
