#include "client/ending/stream_end.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <exception>
#include <string>
#include <utility>
#include <vector>

#include "client/ending/effects.hpp"
#include "client/ending/end_wait.hpp"
#include "client/ending/program_end.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/waiter.hpp"
#include "penstock/detail/loop/loop_threads.hpp"
#include "penstock/detail/tasks/task_host.hpp"
#include "proto/link/callback_thread.hpp"
#include "runtime/graph/errors/error_origins.hpp"
#include "runtime/monitor/watch.hpp"

namespace penstock::client {
namespace {

using GraphPtr = detail::Shared<detail::Graph>;

constexpr const char* kExitWithoutHandle =
    "a stream without a handle still has elements in flight at the exit, and the variables that its functions use may "
    "be gone. Keep a handle, and call run(), or stop() and drain(), before the end";

// A loop of the graph, and whether it can still deliver elements.
class WatchedLoop {
 public:
  explicit WatchedLoop(std::shared_ptr<Loop> loop) : loop_(std::move(loop)) {}
  Loop* get() const { return loop_.get(); }

  // Returns why waiting for this loop is in vain, or an empty text.
  std::string obstacle() {
    if (loop_->ended()) return "its event loop was destroyed";
    if (loop_->on_loop_thread()) return "it cannot wait on the thread of its event loop";
    if (detail::has_own_thread(*loop_) || detail::runs_in_calls(*loop_)) return "";
    // Only an answer shows that a thread of the program still runs the loop.
    const TimePoint now = std::chrono::steady_clock::now();
    if (has_answered_->exchange(false)) {
      asked_ = now;
      loop_->post([answer = has_answered_] { *answer = true; });
    }
    return now - asked_ < detail::patience.for_end.load() ? "" : "its event loop does not run";
  }

 private:
  std::shared_ptr<Loop> loop_;
  std::shared_ptr<std::atomic<bool>> has_answered_ = std::make_shared<std::atomic<bool>>(true);
  TimePoint asked_;
};

// The facts about a graph that decide how it ends.
struct EndingGraph {
  explicit EndingGraph(detail::Graph& graph) {
    bool has_sink = false;
    for (detail::NodePtr& node : graph.nodes()) {
      is_persisted = is_persisted || node->snapshotter() != nullptr;
      has_sink = has_sink || node->as_outlet() == nullptr;
      std::shared_ptr<Loop> loop = node->context().domain->shared_loop();
      if (loop && std::ranges::find(loops, loop.get(), &WatchedLoop::get) == loops.end())
        loops.emplace_back(std::move(loop));
      const detail::SourceControl* const source = node->as_source();
      if (source != nullptr && source->is_running()) running_sources.push_back(std::move(node));
    }
    is_needed = !is_persisted && (has_sink || !graph.has_removed_nodes());
  }

  bool is_persisted = false;
  bool is_needed = true;  // false if the next run continues it, or if the program has destroyed its sinks
  std::vector<WatchedLoop> loops;
  std::vector<detail::NodePtr> running_sources;
};

void report_unread(detail::Graph& graph, const std::exception_ptr& error) {
  if (!error || graph.has_error_handler()) return;
  report_lost_work("a stream has ended with an unhandled error: " + detail::message_with_origin(error) +
                   ". To handle it, call drain() before the end, or set_error_handler()");
}

// Waits until the cell has settled. Returns why that is not possible, or an empty text.
std::string wait_for_drain(const detail::Cell& drained, std::vector<WatchedLoop>& loops,
                           const std::weak_ptr<detail::TaskPort>& port) {
  if (drained.settled()) return "";
  if (proto_link::CallbackThread::here()) return "it cannot wait on the thread of a connection";
  EndWait patience(port,
                   "the end of a stream is still waiting for its elements in flight. Stop all that emits into it, and "
                   "call drain() to wait without this message");
  const detail::TaskWait task_wait;
  while (!drained.settled()) {
    std::string obstacle = patience.obstacle();
    Duration step = EndWait::kStep;
    for (WatchedLoop& loop : loops) {
      if (obstacle.empty()) obstacle = loop.obstacle();
      if (!obstacle.empty() || !detail::runs_in_calls(*loop.get())) continue;
      const TimePoint end = detail::end_after(EndWait::kStep);
      loop.get()->run_until([&] { return drained.settled() || std::chrono::steady_clock::now() >= end; });
      step = std::chrono::milliseconds{1};  // Another thread may post to a virtual loop.
    }
    if (!obstacle.empty()) return obstacle;
    drained.wait_for(step);
  }
  return "";
}

// Returns a cell that gets the unread error when nothing is in flight. Its address is the key for end_drain().
detail::CellPtr begin_drain(detail::Graph& graph) {
  auto drained = std::make_shared<detail::Cell>();
  graph.when_drained(
      [drained](std::exception_ptr error) {
        drained->settle({"", std::move(error), {}});
      },
      nullptr, drained.get());
  return drained;
}

void drain_now(detail::Graph& graph, EndingGraph& ending, const std::weak_ptr<detail::TaskPort>& port) {
  const detail::CellPtr drained = begin_drain(graph);
  std::string obstacle;
  try {
    obstacle = wait_for_drain(*drained, ending.loops, port);
  } catch (const std::exception& error) {  // This thread runs a task, which cannot wait any longer.
    obstacle = error.what();
  }
  if (obstacle.empty()) return report_unread(graph, drained->outcome().error);
  graph.end_drain(drained.get());
  report_lost_work("a stream has ended with elements in flight, and " + obstacle +
                   ". Wait for them with drain() or async_drain() first, or destroy() its sinks to drop them");
}

// The next run continues the elements in flight of a graph with persist(), but it does not repeat an error.
void report_without_waiting(detail::Graph& graph) {
  const detail::CellPtr drained = begin_drain(graph);
  graph.end_drain(drained.get());
  if (drained->settled()) report_unread(graph, drained->outcome().error);
}

void destroy_sinks(detail::Graph& graph) {
  for (const detail::NodePtr& node : graph.nodes()) {
    if (node->as_outlet() == nullptr && node->can_be_destroyed()) detail::destroy(*node);
  }
}

// Destroys the sinks and returns true if elements are between scatter() and gather(). It looks between two handlers of
// the loop, so that an element whose sink is just returning does not count.
bool drops_elements_on_workers(const GraphPtr& graph, const EndingGraph& ending, Duration timeout) {
  const auto answer = std::make_shared<detail::Cell>();
  const auto look = [graph, answer] {
    const detail::GraphVisit visit(graph);
    const auto has_elements = [](const detail::NodeReport& node) { return node.in_flight.used > 0; };
    const bool drops = visit && std::ranges::any_of(detail::report(*graph).nodes, has_elements);
    if (drops) destroy_sinks(*graph);
    answer->settle({drops ? "dropped" : "", nullptr, {}});
  };
  const auto own = std::ranges::find_if(ending.loops, [](const WatchedLoop& each) {
    return !each.get()->ended() && detail::has_own_thread(*each.get());
  });
  if (own == ending.loops.end()) {
    look();
  } else {
    own->get()->post(look);
  }
  return !answer->wait_for(timeout) || !answer->outcome().value.empty();
}

// The variables that the functions of a graph refer to may have ended with its last handle. So the exit lets such a
// graph complete only what it has nearly done, such as passing on the end of its source.
void cut_short(const GraphPtr& graph, const EndingGraph& ending) {
  constexpr std::chrono::seconds kTimeToEnd{2};
  const TimePoint end = detail::end_after(kTimeToEnd);
  const detail::CellPtr drained = begin_drain(*graph);
  while (!drained->settled() && std::chrono::steady_clock::now() < end) {
    if (drops_elements_on_workers(graph, ending, kTimeToEnd)) {
      graph->end_drain(drained.get());
      return report_lost_work(kExitWithoutHandle);
    }
    drained->wait_for(std::chrono::milliseconds{1});
  }
  if (drained->settled()) return report_unread(*graph, drained->outcome().error);
  graph->end_drain(drained.get());
  destroy_sinks(*graph);
  report_lost_work(kExitWithoutHandle);
}

// A function that ends its own graph has asked for an early end.
bool ends_early(detail::Graph& graph) { return abandons_work() || graph.is_entered_here(); }

void finish_for_last_handle(const GraphPtr& graph, const std::weak_ptr<detail::TaskPort>& port) {
  if (ends_early(*graph)) return;
  EndingGraph ending(*graph);
  if (ending.is_persisted) return report_without_waiting(*graph);
  if (!ending.is_needed) return;
  if (ending.running_sources.empty()) return drain_now(*graph, ending, port);
  // A started source keeps its graph without a handle, so this thread need not wait.
  graph->when_drained([graph](const std::exception_ptr& error) {
    if (!abandons_work()) report_unread(*graph, error);
  });
}

void finish_for_exit(const GraphPtr& graph, const std::weak_ptr<detail::TaskPort>& port, bool has_handle) {
  if (ends_early(*graph)) return;
  const detail::GraphVisit visit(graph);
  if (!visit) return;
  EndingGraph ending(*graph);
  if (ending.is_persisted) return report_without_waiting(*graph);
  if (!ending.is_needed) return;
  for (const detail::NodePtr& node : ending.running_sources) {
    if (!node->as_source()->is_finite()) node->as_source()->stop_source();
  }
  if (!has_handle) return cut_short(graph, ending);
  drain_now(*graph, ending, port);
}

}  // namespace

std::shared_ptr<void> drain_at_end(const GraphPtr& graph, const std::weak_ptr<detail::TaskPort>& port) {
  // The exit and the last handle of a global stream both come here, and one report is enough.
  const auto has_exited = std::make_shared<std::atomic<bool>>(false);
  const auto has_handle = std::make_shared<std::atomic<bool>>(true);
  graph->finish_with([port, has_exited, has_handle, exceptions = std::uncaught_exceptions()](const GraphPtr& same) {
    *has_handle = false;
    if (std::uncaught_exceptions() <= exceptions && !*has_exited) finish_for_last_handle(same, port);
  });
  return finish_at_exit(ExitStage::kStreams, [graph, port, has_exited, has_handle] {
    *has_exited = true;
    finish_for_exit(graph, port, *has_handle);
  });
}

}  // namespace penstock::client
