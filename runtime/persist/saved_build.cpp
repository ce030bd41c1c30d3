// The record of the build is the signature of the extra node with the counts of rows. Older programs ignore that
// signature, so the record needs no new format.
#include "runtime/persist/saved_build.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "penstock/detail/tasks/libraries.hpp"
#include "penstock/detail/tasks/module.hpp"
#include "penstock/log.hpp"
#include "runtime/state/afresh.hpp"

namespace penstock::detail {
namespace {

// The positions of sources and file sinks and the watermarks do not mix the results of two builds, and neither do the
// rows in an outbox, which are complete.
bool saves_results(const NodePlan& plan) {
  const StateSpec& spec = plan.state.spec;
  return plan.is_stored() && plan.state.has_content && !plan.inlets.empty() && !spec.needs_no_name &&
         spec.files.empty() && !spec.remove_output;
}

// A state without a record was written by an earlier version of Penstock, and so by another build.
bool is_from_build(const StoredState& state, const std::string& build) {
  if (!state.former.empty()) {
    return std::ranges::all_of(
        state.former, [&](const std::shared_ptr<const StoredState>& shard) { return is_from_build(*shard, build); });
  }
  return std::ranges::any_of(state.nodes, [&](const StoredNode& node) {
    return node.header.has_row_counts() && node.header.signature == build;
  });
}

}  // namespace

std::string build_to_record(const std::vector<NodePlan>& plans) {
  if (std::ranges::none_of(plans, saves_results)) return "";
  // Listing the libraries takes longer than opening a small state.
  thread_local std::uint64_t generation = 0;
  thread_local std::string record;
  const std::uint64_t now = library_generation();
  if (std::exchange(generation, now) != now || record.empty())
    record = "build = " + to_hex(build_identity(own_libraries())) + "\n";
  return record;
}

void warn_of_another_build(const std::string& subject, const std::vector<NodePlan>& plans, const StoredState& stored,
                           const FileHeader& header) {
  constexpr std::size_t kMostNames = 5;
  if (is_from_build(stored, header.nodes.back().signature)) return;
  std::string names;
  std::size_t count = 0;
  for (std::size_t i = 0; i < plans.size(); ++i) {
    // A node that starts empty has an id that the state does not use.
    const auto is_own = [&](const StoredNode& node) { return node.header.id == header.nodes[i].id; };
    if (saves_results(plans[i]) && std::ranges::any_of(stored.nodes, is_own) && ++count <= kMostNames)
      names += (names.empty() ? "" : ", ") + plans[i].title();
  }
  if (count == 0) return;
  if (count > kMostNames) names += " and " + std::to_string(count - kMostNames) + " more";
  log(LogLevel::kWarning, "persist",
      subject + ": another build of the program has written this state. The saved results of " + names +
          " stay, and new elements are added to them. If you have changed how they are computed, " + kStartAfresh);
}

}  // namespace penstock::detail
