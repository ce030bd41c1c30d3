#include "penstock/detail/time/join_node.hpp"

#include <algorithm>
#include <string>

#include "penstock/detail/time/join_buffer.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

JoinSetup::JoinSetup(const char* its_kind, NodeBase& left, NodeBase& right, Duration its_lower, Duration its_upper,
                     const EventJoinOptions& options, bool has_table)
    : kind(its_kind),
      lower(its_lower.count()),
      upper(its_upper.count()),
      max_elements(options.max_elements.at_least(1, std::string(kind) + "(): max_elements")),
      right_is_table(has_table) {
  if (lower > upper) throw Error(std::string(kind) + "(): the lower bound must not be above the upper bound");
  require_times(kind, left);
  require_times(kind, right);
}

void insert_by_time(std::vector<TimedId>& entries, SortedRuns<TimedId>& into) {
  if (!std::is_sorted(entries.begin(), entries.end())) std::stable_sort(entries.begin(), entries.end());
  for (const TimedId& entry : entries) into.insert(entry);
}

bool saves_lack_of_partner(SavedState& saved, bool is_alone) {
  // The flag exists only if it is true. So a save writes it only then, and a load reads it only if the row has bytes
  // left.
  return (saved.is_loading() ? saved.has_more() : is_alone) && saved.flag(is_alone);
}

}  // namespace penstock::detail
