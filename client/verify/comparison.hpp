// Runs a task in this process, and compares the result with that of a worker. Most results are equal if their bytes
// are. The tasks of nodes with a state also return the name of the worker and run times, which do not count.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/detail/tasks/stage.hpp"

namespace penstock::client {

// The end of one run of a task.
struct TaskResult {
  std::string_view value;            // It is empty if a filter has dropped the element.
  std::optional<std::string> error;  // It has the type and the text of the exception.

  friend bool operator==(const TaskResult&, const TaskResult&) = default;
};

// Three texts for the log, such as "the element 7", "returns 21" and "returns 7".
struct Difference {
  std::string input;
  std::string on_worker;
  std::string here;
};

// Returns nothing if both results are the same. `plan` was bound from `stages`.
std::optional<Difference> run_and_compare(const std::vector<detail::Stage>& stages, const detail::BoundPlan& plan,
                                          std::string_view input, const TaskResult& on_worker);

}  // namespace penstock::client
