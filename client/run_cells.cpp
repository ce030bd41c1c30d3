// Builds the one cell that receives the results of consecutive elements, and takes such a cell apart again. So the
// elements can travel as one task, and each still gets its own result or error.
#include "client/run_cells.hpp"

#include <string>
#include <utility>

namespace penstock::detail {
namespace {

// Settles the cell of each element as soon as the run, or the part that has the element, has its outcome.
void settle_each(const CellPtr& cell, std::vector<CellPtr> each) {
  if (each.size() == 1) return forward(cell, each.front());
  // Cancelling the first element's cell then also cancels the run.
  each.front()->follow(cell);
  cell->watch([cell, each = std::move(each)] {
    const std::vector<Run::Part> parts = parts_of(cell, each.size());
    auto next = each.begin();
    for (const Run::Part& part : parts) {
      const auto first = std::exchange(next, next + static_cast<std::ptrdiff_t>(part.elements));
      settle_each(part.cell, {first, next});
    }
    // A cell without parts has the values of all its elements.
    if (!parts.empty()) return;
    for (const std::string_view value : cell->outcome().many->values) {
      (*next++)->settle({std::string(value), nullptr, cell->outcome().run});
    }
  });
}

}  // namespace

Outcome outcome_of(std::vector<std::string_view> values, std::shared_ptr<const void> owner, Duration each) {
  if (values.size() == 1) return {std::string(values.front()), nullptr, each};
  return {.value = {},
          .error = nullptr,
          .run = each,
          .many = std::make_shared<const Run>(Run{std::move(values), std::move(owner)})};
}

RunBuilder::RunBuilder(std::shared_ptr<const void> owner, Duration each, std::size_t expected)
    : owner_(std::move(owner)), each_(each) {
  values_.reserve(expected);
}

void RunBuilder::add(std::size_t elements, CellPtr cell) {
  end_values();
  parts_.push_back({elements, std::move(cell)});
}

void RunBuilder::end_values() {
  const std::size_t elements = values_.size();
  if (elements > 0)
    parts_.push_back({elements, std::make_shared<Cell>(outcome_of(std::exchange(values_, {}), owner_, each_))});
}

CellPtr RunBuilder::take() {
  end_values();
  if (parts_.size() == 1) return std::move(parts_.front().cell);
  return std::make_shared<Cell>(
      Outcome{.value = {}, .error = nullptr, .many = std::make_shared<const Run>(Run{{}, nullptr, std::move(parts_)})});
}

std::vector<Run::Part> parts_of(const CellPtr& cell, std::size_t elements) {
  if (elements == 1) return {};
  const Outcome& outcome = cell->outcome();
  // If the whole run has failed, each element is a part, and all parts share the failed cell.
  return outcome.error ? std::vector<Run::Part>(elements, {1, cell}) : outcome.many->parts;
}

std::vector<CellPtr> cells_of_each(const CellPtr& cell, std::size_t elements) {
  std::vector<CellPtr> each(elements);
  for (CellPtr& one : each) one = std::make_shared<Cell>();
  settle_each(cell, each);
  return each;
}

void forward(const CellPtr& cell, const CellPtr& result) {
  if (cell->settled()) return result->settle(cell->outcome());
  result->follow(cell);
  cell->watch([cell, result] { result->settle(cell->outcome()); });
}

void cancel_deeply(CellPtr cell, absl::FunctionRef<void(const CellPtr&)> cancel) {
  for (; cell; cell = cell->followed()) {
    cancel(cell);
    if (!cell->settled() || !cell->outcome().many) continue;
    for (const Run::Part& part : cell->outcome().many->parts) cancel_deeply(part.cell, cancel);
  }
}

}  // namespace penstock::detail
