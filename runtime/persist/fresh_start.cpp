// Removes the output of a persisted job that starts from its beginning, so that no result appears twice.
#include "runtime/persist/fresh_start.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/state/afresh.hpp"
#include "runtime/state/output_position.hpp"

namespace penstock::detail {
namespace {

// Lets one sink remove its output. The sink gets its old state if that fits, because the state lists its files.
void remove_output_of(NodePlan& plan, const StoredState& old) {
  const std::string signature = plan.state.signature();
  const auto stored = std::ranges::find_if(old.nodes, [&](const StoredNode& node) {
    return node.header.name == plan.name && node.header.kind == plan.node->kind() && node.header.signature == signature;
  });
  if (stored == old.nodes.end()) return plan.state.spec.remove_output(nullptr);
  Decoder in(stored->state);
  SavesCall call{.mode = SavesCall::Mode::kLoad,
                 .state = plan.state,
                 .in = &in,
                 .rows = &stored->rows,
                 .position = stored->position};
  SavedState saved(call);
  plan.state.spec.remove_output(&saved);
}

}  // namespace

FreshStart::FreshStart(std::string subject, const std::string& state_file)
    : subject_(std::move(subject)), marker_(state_file.empty() ? "" : state_file + "-afresh") {
  std::error_code missing;
  is_wanted_ = is_asked_to_start_afresh() || std::filesystem::exists(marker_, missing);
}

void FreshStart::remove_output(SnapshotPlan& graph_plan, const StoredState& old) const {
  if (!marker_.empty()) {
    if (!std::ofstream(marker_, std::ios::app)) throw Unavailable(subject_ + ": cannot create '" + marker_ + "'");
    sync_folder_of(marker_);
  }
  log(LogLevel::kWarning, "persist",
      subject_ + " starts afresh: it drops its state and the content of its output files");
  for (NodePlan& plan : graph_plan.nodes) {
    if (plan.state.spec.remove_output) remove_output_of(plan, old);
  }
}

void FreshStart::finish() const {
  if (marker_.empty()) return;
  std::error_code error;
  std::filesystem::remove(marker_, error);
  if (error) throw Unavailable(subject_ + ": cannot remove '" + marker_ + "': " + error.message());
  sync_folder_of(marker_);
}

}  // namespace penstock::detail
