// The client's side of one call of transform_reduce(). client/reduction/README.md explains it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/call_arguments.hpp"
#include "penstock/detail/reduction/elements.hpp"
#include "penstock/detail/reduction/plain_bytes.hpp"

namespace penstock::detail {

// Collects the constants of the tasks, and then runs the tasks. One thread uses it.
class Reduction {
 public:
  // `functions` is the beginning of the constants.
  Reduction(PortPtr port, const TaskOptions& options, const TaskEntry& entry, std::string functions);
  ~Reduction();
  Reduction(const Reduction&) = delete;
  Reduction& operator=(const Reduction&) = delete;

  // Appends an argument to the constants, as ReductionConstant reads it. Waits for futures, and throws their errors.
  template <class A>
  void add(const A& argument) {
    if constexpr (kIsVectorOfPlain<A>) {
      std::string_view before = bytes_of_last_call();
      if (!before.empty() && skip_encoding(argument, before) && before.empty()) return add_as_in_last_call();
    }
    if constexpr (kIsWorkerObject<A>) objects_.push_back(argument.object_handle());
    CallArguments encoded(buffer_for_argument());
    encoded.add(argument);
    add_encoded(std::move(encoded));
  }

  // Reads the result of a subtree, and gets the number of its elements.
  using Take = absl::FunctionRef<void(Decoder&, std::uint64_t)>;
  // Runs tasks for all elements, and passes the results to take() in order. Throws the first error in that order, after
  // it has cancelled the other tasks.
  void run(RangeReader& range, absl::FunctionRef<void()> wait_for_room, Take take);

 private:
  struct LargeArgument;

  // These three refer to the next argument. It has no bytes if the last call did not have a large one there.
  std::string_view bytes_of_last_call();
  std::string buffer_for_argument();
  void add_as_in_last_call();
  void add_encoded(CallArguments encoded);
  Payload joined(std::vector<CallArguments::Piece> pieces) const;
  PlanPtr make_plan();

  const PortPtr port_;
  const TaskOptions& options_;
  const TaskEntry& entry_;
  const TimePoint deadline_;
  std::string constants_;
  Few<std::shared_ptr<const void>> uses_;
  std::vector<std::shared_ptr<ObjectHandle>> objects_;
  std::vector<std::shared_ptr<const LargeArgument>> large_;  // one for each argument; null if it is small
  std::shared_ptr<const LargeArgument> last_;                // the next argument as the last call had it
  PlanPtr plan_;
};

// Whether two encodings have the same bytes in any order, as those of equal hash tables have.
bool are_same_in_any_order(std::string first, std::string second);
[[noreturn]] void throw_no_neutral_value();

}  // namespace penstock::detail
