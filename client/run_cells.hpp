// A *run* is a group of consecutive elements that travel as one task, and one *cell* receives its outcome. But each
// element needs its own result or error, and some may finish later than the others. So a run's cell has either the
// values of all its elements, or *parts*, which are further cells. For example, if the third of five elements must run
// again, there are three parts, with two, one and two elements.
//
// These functions build such cells, and take them apart. run_task.cpp and the nodes of distributed streams use them.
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

// Returns the outcome of one or more elements with these values, whose memory `owner` keeps. A single value is copied.
Outcome outcome_of(std::vector<std::string_view> values, std::shared_ptr<const void> owner, Duration each = {});

// Collects the outcomes of consecutive elements into one cell. Neighbouring values share a part. It is not thread-safe.
class RunBuilder {
 public:
  // `owner` keeps the memory of the values, and `each` is the run time of one. It reserves room for `expected` values.
  RunBuilder(std::shared_ptr<const void> owner, Duration each, std::size_t expected);

  void add(std::string_view value) { values_.push_back(value); }
  void add(std::size_t elements, CellPtr cell);
  // Returns the cell of all elements. At least one element must have been added.
  CellPtr take();

 private:
  void end_values();

  const std::shared_ptr<const void> owner_;
  const Duration each_;
  std::vector<std::string_view> values_;
  std::vector<Run::Part> parts_;
};

// Returns the parts of the settled cell of so many elements. There are none if the cell has the values of all of them,
// or belongs to a single element.
std::vector<Run::Part> parts_of(const CellPtr& cell, std::size_t elements);

// Returns one cell for each element of a run, whose cell need not have settled.
std::vector<CellPtr> cells_of_each(const CellPtr& cell, std::size_t elements);

// Settles `result` with the outcome of `cell`, when that has one. Cancelling `result` then also cancels `cell`.
void forward(const CellPtr& cell, const CellPtr& result);

// Calls cancel() for the cell, those that it depends on, and their parts.
void cancel_deeply(CellPtr cell, absl::FunctionRef<void(const CellPtr&)> cancel);

}  // namespace penstock::detail
