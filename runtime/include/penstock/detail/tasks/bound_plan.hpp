// Runs functions that were sent. A bound plan is a chain of stages that were found in this process and can run on encoded
// input. Headers for users do not include this one, because Abseil's status takes long to compile.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "penstock/detail/codec/decoder.hpp"
#include "penstock/detail/codec/payload.hpp"
#include "penstock/detail/export.hpp"
#include "penstock/detail/tasks/stage.hpp"
#include "penstock/detail/tasks/stage_meter.hpp"

namespace penstock::detail {

// Creates a stage for a task of this process. Fails if its module has no build-id.
PENSTOCK_EXPORT absl::StatusOr<Stage> make_stage(const TaskEntry& entry, std::string constants);

struct TaskFailure {
  bool raised = true;    // whether the function threw; false: input or result could not be decoded or encoded
  bool missing = false;  // a broadcast value is not in this process; `text` is its name
  std::string type;      // "std::out_of_range", demangled
  std::string text;      // the result of what(), or "unknown exception" if it is not a std::exception
  std::string function;  // name of the function that failed
  bool is_outage = false;
  std::string cause = {};  // the exception itself, as encode_exception() returns it
};

class PENSTOCK_EXPORT BoundPlan {
 public:
  // Finds the stages in this process. Errors name the function and tell what to do. The status is FAILED_PRECONDITION
  // if the code is not available. It is INVALID_ARGUMENT for a different signature, constants that cannot be decoded,
  // stages that do not fit together, and a plan without stages. The modules of the stages must stay loaded as long as
  // the plan exists.
  static absl::StatusOr<BoundPlan> bind(std::span<const Stage> stages);

  // Decodes `input`, runs all stages, and appends the encoded result to `output`. Appends nothing if a stage dropped
  // the element; no encoded value is empty. On failure `output` is unchanged. If `meter` is not null, it counts and
  // times the stages. Thread-safe.
  std::optional<TaskFailure> run(std::string_view input, std::string& output, StageMeter* meter = nullptr) const;
  // The same. A large result is in shared memory. `output` is empty if a stage dropped the element.
  std::optional<TaskFailure> run(Decoder input, Payload& output, StageMeter* meter = nullptr) const;

  struct Step {
    const TaskEntry* entry;
    std::shared_ptr<const void> bound;
    std::string function;
  };
  const std::vector<Step>& steps() const { return steps_; }

 private:
  std::optional<TaskFailure> run(Decoder input, StageMeter* meter,
                                 absl::FunctionRef<void(const TaskEntry&, const Value&)> encode) const;

  std::vector<Step> steps_;
};

}  // namespace penstock::detail
