// map_batches() calls the user's function once for a whole vector of elements. Between scatter() and gather(), that
// call runs on a worker, and this file has the task for it. If the function throws, it is unknown which element is at
// fault. So unless the error is an outage, the task asks the client to split the batch, until a single element fails.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "penstock/detail/calls/batch_result.hpp"
#include "penstock/task.hpp"

namespace penstock::detail {

// Throws the current exception again, unless smaller batches may succeed. Call it in a catch block.
PENSTOCK_EXPORT void rethrow_unless_divisible(std::size_t elements);

// Calls f(batch, extra...) and encodes each result. It returns no results if the client should split the batch. Such a
// batch does not count as a failed task, so the dashboard counts only the elements that fail in the end.
template <class F, class T, class... Extra>
struct [[gnu::visibility("hidden")]] BatchTask : TaskType<BatchTask<F, T, Extra...>, F, std::vector<T>, FlattenOutput> {
  using Call = ElementCall<F, std::vector<T>, Extra...>;
  using Element = typename BatchResult<typename Call::Result>::Element;
  using Constants = Bound<F, Extra...>;

  static std::string signature() {
    return task_signature<F, std::vector<T>, Extra...>("each" + signature_of<Element>());
  }
  static auto bind(std::string_view constants, std::string& error) { return Constants::from(constants, error); }
  static void prepare(const void* bound) { static_cast<const Constants*>(bound)->prepare_extra(); }

  static void call(const void* bound, Value& value) {
    auto& batch = value.get<std::vector<T>>();
    const std::size_t elements = batch.size();
    FlattenOutput output;
    try {
      const auto results = static_cast<const Constants*>(bound)->template apply<Call>(batch);
      if constexpr (Known<Element>) {
        check_batch_length(elements, results.size());
        for (const Element& result : results) penstock::encode(result, output.items.emplace_back());
      }
    } catch (...) {
      rethrow_unless_divisible(elements);
      output.items.clear();
    }
    // Report the number of handled elements, and no failures, for the dashboard.
    note_batch(output.items.size(), 0);
    value.emplace<FlattenOutput>(std::move(output));
  }
};

template <class F, class T, class... Extra>
using batch_result_t = typename BatchTask<std::decay_t<F>, T, Stored<Extra>...>::Element;

// Returns the stage that the client adds to a plan, so that a worker runs this function as a BatchTask.
template <class T, class F, class... Extra>
StageSpec batch_stage(const F& function, const Extra&... extra) {
  using Task = BatchTask<std::decay_t<F>, T, Stored<Extra>...>;
  // This instantiates the variable that registers the task, so that workers can find it.
  (void)sizeof(Anchor<&Task::registered>);
  return {&Task::entry, Task::Constants::constants(function, extra...), uses_of(extra...)};
}

}  // namespace penstock::detail
