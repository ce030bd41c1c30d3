// Checks that the input of a window or join has usable event times, and words the errors if it has not. It also decides
// whether such a node may emit its open windows at the end of its input.
#include "penstock/detail/time/timed_node.hpp"

#include <algorithm>
#include <string_view>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/input_end.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/timing.hpp"
#include "penstock/log.hpp"
#include "penstock/saved_state.hpp"
#include "runtime/graph/errors/shortage.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/state/afresh.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"
#include "runtime/time/clock_facts.hpp"

namespace penstock::detail {
namespace {

// Returns whether another source of the graph is still running. The last snapshot waits for that source, so it saves
// the windows of this node after their flush.
bool ends_before_another_source(NodeBase& node) {
  if (node.snapshotter() == nullptr) return false;
  if (awaits_other_shards(node)) return true;
  return std::ranges::any_of(connected_nodes(node), [](const NodePtr& each) {
    return each->as_source() != nullptr && !has_passed_end(*each) && !only_feeds_tables(*each);
  });
}

}  // namespace

void refuse_revisions(const char* kind, NodeBase& upstream) {
  if (!timing_of_output(upstream).has_revisions) return;
  throw Error(
      std::string(kind) +
      "(): a window before it has allowed_lateness or early_every, so its revisions would be late or count twice. "
      "Remove that option. If another branch needs the revisions, give it a window of its own");
}

void require_times(const char* kind, NodeBase& upstream, std::initializer_list<NamedDuration> durations) {
  const Timing timing = timing_of_output(upstream);
  const std::string call = std::string(kind) + "(): ";
  if (!timing.some_timed || timing.some_untimed) {
    throw Error(call + (timing.some_timed ? "some" : "the") + " elements of '" + upstream.name() +
                "' have no event time. Add .event_time(&Element::time) before it" +
                (timing.some_timed ? ", to each stream that leads there" : ""));
  }
  refuse_revisions(kind, upstream);
  for (const auto& clock : timing.clocks) {
    const Duration resolution = clock->options.resolution;
    for (const auto& [name, value] : durations) {
      if (value % resolution == Duration::zero()) continue;
      throw Error(call + name + " (" + std::to_string(value.count()) +
                  " ns) must be a multiple of the resolution of event_time(), which is " +
                  std::to_string(resolution.count()) + " ns");
    }
  }
}

void refuse_untimed(const NodeBase& node) {
  throw Error("'" + node.name() +
              "' has got an element without an event time. Call emit() before event_time(), drop empty batches, and "
              "make custom nodes store delivery.stamp() with their elements");
}

void refuse_more(const NodeBase& node, const char* what, const char* option, std::size_t limit,
                 const char* advice_for_backlog) {
  const std::string start = "'" + node.name() + "' already has " + std::to_string(limit) + " " + what;
  // awaits_backlog() is true while any_order keeps all windows open. The remedy is different then.
  if (!awaits_backlog(node))
    throw FullNodeError(start + ". Raise " + option + ", or check whether an input holds the watermark back");
  throw FullNodeError(start +
                      ", because any_order of event_time() holds the watermark back until the input was read. Raise " +
                      option + ", or remove any_order if the input is sorted by time" + advice_for_backlog);
}

void TimeFigures::report(NodeReport& report, std::initializer_list<const LateElements*> inputs) const {
  report.time = {.watermark = watermark(), .open = open()};
  for (const LateElements* const input : inputs) {
    report.time->late += input->count();
    report.time->dropped += input->dropped();
    report.time->raised += input->raised();
  }
}

void TimeFigures::saves(SavedState& saved) {
  saved.watermark(before_end_);
  // A load restores the watermark. If the states of several former shards are merged, the smallest one counts, so the
  // watermark may fall.
  if (before_end_ > watermark() || is_merging(saved)) watermark_ = before_end_;
}

void TimeFigures::saves_losses(SavedState& saved, std::initializer_list<LateElements*> inputs) {
  const bool has_any = has_emitted_all_ || std::ranges::any_of(inputs, &LateElements::has_ever_dropped);
  // This part is optional. A load reads it if bytes are left, and a save writes it if there is a loss.
  if (!(saved.is_loading() ? saved.has_more() : has_any)) return;
  has_emitted_all_ = saved.flag(has_emitted_all_) || has_emitted_all_;
  for (LateElements* const input : inputs) input->saves(saved);
}

// Returns whether the node may emit its open windows at the end of its input. It warns if the node withholds them, and
// if an earlier run has made its results final already.
bool TimeFigures::may_flush(NodeBase& node) {
  const bool needs_whole_input = node.facts().needs_whole_input || awaits_backlog(node);
  const InputEnd end = input_end_of(node);
  if (end == InputEnd::kFailed || (end == InputEnd::kInterrupted && needs_whole_input)) {
    // No results are lost if new shards take this state over. tells_first() is true only once for each node.
    const bool others_continue = node.snapshotter() != nullptr && node.snapshotter()->coordinator().is_replaced();
    if (node.life()->tells_first(NodeLife::kWithholdsResults) && node.unflushed_elements() > 0 && !others_continue)
      log(LogLevel::kWarning, "stream",
          "'" + node.name() + "' does not emit its incomplete results, because " + text_of_end(end));
    return false;
  }
  // The flush happens. If a snapshot saves the state after it, a later run cannot continue these windows.
  // `has_emitted_all_` remembers such a flush, so that the next one can warn.
  const bool may_become_final = needs_whole_input || has_emitted_all_ || ends_before_another_source(node);
  if (may_become_final && (open() > 0 || node.unflushed_elements() > 0) && std::exchange(has_emitted_all_, true)) {
    log(LogLevel::kWarning, "persist",
        "an earlier run has made the results of '" + node.name() +
            "' final, so the new results cover only the new input. A dataset, a sink that appends in transactions, or "
            "a source that ends before the others causes that. For one result of all input, " +
            kStartAfresh);
  }
  return true;
}

void note_revisions(Timing& timing) { timing.has_revisions = true; }

}  // namespace penstock::detail
