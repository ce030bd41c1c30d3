#include "penstock/detail/graph/early_end.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "penstock/detail/state/saving.hpp"
#include "penstock/log.hpp"
#include "runtime/graph/walk.hpp"

namespace penstock::detail {
namespace {

bool has_no_listener(NodeBase& node) {
  const auto* const outlet = dynamic_cast<OutletBase*>(&node);
  return outlet != nullptr && !outlet->downstreams().anybody_listens();
}

// A cut may have reached the ended node through another input. In that snapshot the stream is still open, so it needs
// all elements before the cut.
std::int64_t last_cut_before_end(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
  if (node.saving() == nullptr) return 0;
  std::int64_t last = 0;
  for (NodeBase* const later : walk({&node}, Direction::kDown, has_no_listener)) {
    if (has_passed_end(*later)) last = std::max(last, later->saving()->last_cut());
  }
  return last;
}

}  // namespace

std::vector<NodePtr> Cancellable::mark_before(NodeBase& ended, bool stops_source) {
  std::vector<NodePtr> marked;
  // A node that the program has closed still passes the elements in flight on.
  if (ended.life()->closed() || std::ranges::none_of(ended.inlets(), &Upstreams::open)) return marked;
  for (NodeBase* const node : walk({&ended}, Direction::kUp, has_no_listener)) {
    auto* const work = dynamic_cast<Cancellable*>(node);
    NodePtr pinned = work != nullptr ? node->life()->pin() : nullptr;
    if (work == nullptr || !pinned) continue;
    work->has_stopped_source_ = stops_source;
    if (work->outlet_ == nullptr) work->last_needed_cut_ = last_cut_before_end(*node);
    work->outlet_ = dynamic_cast<OutletBase*>(node);
    marked.push_back(std::move(pinned));
  }
  std::ranges::sort(marked, std::greater(), [](const NodePtr& node) { return node->life()->id(); });
  return marked;
}

// A node that was connected after the end listens again.
bool Cancellable::may_drop() const {
  OutletBase& outlet = *outlet_;
  const Saving* const saving = outlet.node().saving();
  return !outlet.downstreams().anybody_listens() && (saving == nullptr || saving->last_cut() >= last_needed_cut_);
}

void log_earlier_end(const NodeBase& node) {
  log(LogLevel::kWarning, "persist",
      "'" + node.name() + "' has ended its stream in an earlier run. To run the job again, start with a new state");
}

}  // namespace penstock::detail
