// The parts of the nodes of tables that deal with persist() and with the encoding of rows.
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/changes/table_output.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::detail {

void declare_rebuilt(SavedState& saved) {
  if (StateSpec* const spec = spec_of(saved)) spec->is_rebuilt = true;
}

// A name that persist() makes up depends on the order of the branches, so a further sink could get the state of another one.
void name_after_sink(NodeBase& output, SavedState& saved) {
  StateSpec* const spec = spec_of(saved);
  if (spec == nullptr) return;
  spec->mirrors_destination = true;
  if (output.life()->is_named()) return;
  spec->needs_no_name = true;
  for (std::vector<NodePtr> next = downstreams_of(output); next.size() == 1; next = downstreams_of(*next.front())) {
    if (upstreams_of(*next.front()).size() != 1) return;
    if (!next.front()->life()->is_named()) continue;
    spec->shared_name = "rows sent to " + next.front()->name();
    return;
  }
}

bool have_same_encoding(const StoredType& type, const void* a, const void* b) try {
  if (type.write == nullptr) return false;
  static thread_local std::string bytes;
  bytes.clear();
  type.write(a, bytes);
  const std::size_t middle = bytes.size();
  type.write(b, bytes);
  return std::string_view(bytes).substr(0, middle) == std::string_view(bytes).substr(middle);
} catch (const std::invalid_argument&) {
  return false;
}

}  // namespace penstock::detail
