#include "client/keyed/accumulate_tasks.hpp"

#include <string>
#include <utility>

#include "client/streams/outages.hpp"
#include "penstock/task_error.hpp"
#include "runtime/graph/slow_path.hpp"

namespace penstock::detail {

std::exception_ptr of_whole_task(std::exception_ptr error) {
  try {
    std::rethrow_exception(error);
  } catch (const BadArguments& bad) {
    return as_outage(bad);
  } catch (...) {
    return error;
  }
}

// For frequencies(), whose stage has `only_counts`, the run time counts as zero. Nearly all of it is spent on encoding
// the results, which belongs to the cost of sending them.
void warn_if_travel_dominates(client::TravelCost& cost, NodeBase& node, const Stage& stage, const Outcome& outcome,
                              std::size_t elements) {
  const bool only_counts = stage.only_counts;
  if (elements == 0 || !cost.add_task(elements, outcome.size(), only_counts ? Duration::zero() : outcome.run)) return;
  note_slow_path(node, "gets " + std::to_string(outcome.size() / elements) +
                           " bytes back from the workers for each element, which costs more than " +
                           (only_counts ? "counting. Call gather() before frequencies()"
                                        : "its function. Call gather() before it") +
                           ", or use a total such as by(key).count() if only the last result matters");
}

}  // namespace penstock::detail
