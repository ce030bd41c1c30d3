// Functions with which distributed nodes handle outcomes.
#pragma once

#include <exception>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/run_cells.hpp"
#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/fork.hpp"
#include "penstock/detail/task_port.hpp"
#include "penstock/task_error.hpp"

namespace penstock::detail {

inline CellPtr failed_cell(std::exception_ptr error) {
  return std::make_shared<Cell>(Outcome{"", std::move(error), {}});
}

inline Outcome outcome_of(Payload value) {
  if (!value.memory()) return {value.take(), nullptr, {}};
  const auto holder =
      std::make_shared<const std::pair<SharedMemoryPtr, std::string_view>>(value.memory(), value.view());
  return {.value = {}, .error = nullptr, .large = {holder, &holder->second}};
}

inline std::exception_ptr bad_result(const std::string& task, std::string_view why) {
  return make_task_error(
      {TaskErrorKind::kBadArguments, "", "cannot decode its result: " + std::string(why), task, "", 0});
}

// Decodes the result of one of the library's internal tasks. Returns the error if there is one.
template <class Output>
std::exception_ptr read(const Outcome& outcome, const std::string& task, Output& output) {
  if (outcome.error) return outcome.error;
  const std::string error = decode_error(outcome.bytes(), output);
  return error.empty() ? nullptr : bad_result(task, error);
}

// Cancels the tasks of these cells and those that they depend on, when their stream is destroyed.
inline void cancel_all(const PortPtr& port, const std::vector<CellPtr>& cells) {
  if (cluster_stayed_in_parent()) return;  // cancel() would throw, and destructors call this
  for (const CellPtr& cell : cells) cancel_deeply(cell, [&](const CellPtr& each) { port->cancel(each); });
}

}  // namespace penstock::detail
