#include "penstock/detail/call_arguments.hpp"

#include <memory>

namespace penstock::detail {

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
  std::vector<CallArguments::Piece> pieces = arguments.take();
  const bool is_whole = pieces.size() == 1 && !pieces.front().cell;
  Encoded input = is_whole ? Encoded(std::move(pieces.front().bytes)) : Encoded();
  input.uses = arguments.take_uses();
  input.deadline = deadline;
  if (!is_whole) {
    input.futures.reserve(pieces.size());
    for (CallArguments::Piece& piece : pieces) {
      input.bytes += piece.bytes.view();
      if (!piece.cell) continue;
      piece.cell->is_shared.store(true, std::memory_order_relaxed);
      input.futures.push_back({input.bytes.size(), std::move(piece.cell)});
    }
  }
  auto cell = port->submit(plan, std::move(input), Want::kAnywhere);
  note_submitted(port, cell);
  return cell;
}

}  // namespace penstock::detail
