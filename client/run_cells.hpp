// Makes the cells of runs, and takes them apart.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/cell.hpp"

namespace penstock::detail {

using RunValues = std::span<const std::string_view>;

// The outcome of one or more elements. A single value is copied.
Outcome outcome_of(std::vector<std::string_view> values, std::shared_ptr<const void> owner, Duration each = {});

// Collects the outcomes of consecutive elements.
class RunBuilder {
 public:
  RunBuilder(std::shared_ptr<const void> owner, Duration each, std::size_t expected);

  void add(std::string_view value) { values_.push_back(value); }
  void add(std::size_t elements, CellPtr cell);
  // At least one element must have been added.
  CellPtr take();

 private:
  void end_values();

  const std::shared_ptr<const void> owner_;
  const Duration each_;
  std::vector<std::string_view> values_;
  std::vector<Run::Part> parts_;
};

// For the settled cell of so many elements. Returns no parts if it has the values of all of them, or is that of one.
std::vector<Run::Part> parts_of(const CellPtr& cell, std::size_t elements);

// Returns one cell for each element of a run, whose cell need not have settled.
std::vector<CellPtr> cells_of_each(const CellPtr& cell, std::size_t elements);

// Settles `result` with the outcome of `cell`, when that has one. Cancelling `result` then also cancels `cell`.
void forward(const CellPtr& cell, const CellPtr& result);

// Calls cancel() for the cell, those that it depends on, and their parts.
void cancel_deeply(CellPtr cell, absl::FunctionRef<void(const CellPtr&)> cancel);

}  // namespace penstock::detail
