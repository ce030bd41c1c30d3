// Lets the last handle of a graph wait until no user function of that graph can run any more. So such a function may
// refer to the variables that were declared before the handle.
//
// The thread that ends the last visit destroys the nodes. Until it has finished, the error handler still gets errors,
// such as that of a snapshot. The last handle waits for that thread, and for each UserCall. It does not wait if the
// graph has another owner, such as a started source, or if the wait would be a deadlock among threads in graphs. The
// locks of the program are invisible here, so the wait also has a limit.
#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/waiter.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/log.hpp"

namespace penstock::detail {
namespace {

// This is the head of a list of the graphs in which this thread works.
constinit thread_local const InGraph* innermost_graph = nullptr;

}  // namespace

// A thread that has dropped the last handle of `graph`, and waits for its end.
struct Graph::EndWait {
  struct Entry {
    EndWait* wait;
    std::uint64_t thread;
  };

  // Returns the waits of this process, without those that a fork() has copied.
  static std::vector<Entry>& all() PENSTOCK_REQUIRES(shape_mutex()) {
    static auto* const waits = new std::vector<Entry>;
    std::erase_if(*waits, [](const Entry& each) { return stayed_in_parent(each.thread); });
    return *waits;
  }

  // Returns whether the end of `awaited` needs this thread, directly or through other threads that wait. The search
  // ends, because a wait that would close a cycle never begins.
  bool is_needed_by(Graph& awaited) const PENSTOCK_REQUIRES(shape_mutex()) {
    const auto leads_here = [&](const Entry& other) PENSTOCK_REQUIRES(shape_mutex()) {
      return awaited.is_among(other.wait->innermost) && is_needed_by(*other.wait->graph);
    };
    return awaited.is_among(innermost) || std::ranges::any_of(all(), leads_here);
  }

  Graph* graph;
  const InGraph* innermost = innermost_graph;
  std::condition_variable changed = {};
};

bool Graph::is_among(const InGraph* innermost) {
  for (const InGraph* each = innermost; each != nullptr; each = each->outer_) {
    if (&each->graph_->root() == &root()) return true;
  }
  return false;
}

void Graph::wake_end_waits() {
  for (const EndWait::Entry& each : EndWait::all()) each.wait->changed.notify_one();
}

void Graph::await_end() {
  // The threads that were in the graph during a fork() do not exist in the child.
  if (stayed_in_parent(made_at_)) return;
  UniqueLock lock(shape_mutex());
  const auto is_over = [this]() PENSTOCK_REQUIRES(shape_mutex()) {
    const Graph& whole = root();
    if (whole.phase_ == Phase::kAlive) return whole.owned_objects_ > 0;
    return whole.phase_ == Phase::kEnded && whole.user_calls_ == 0;
  };
  if (is_over()) return;
  EndWait own{this};
  if (own.is_needed_by(*this)) return;
  const std::chrono::milliseconds limit = patience.for_end;
  EndWait::all().push_back({&own, this_thread_number()});
  const bool is_in_time = own.changed.wait_for(lock.native(), limit, is_over);
  std::erase_if(EndWait::all(), [&own](const EndWait::Entry& each) { return each.wait == &own; });
  lock.unlock();
  if (is_in_time) return;
  log(LogLevel::kWarning, "stream",
      "the last handle of a stream has waited " + std::to_string(limit / std::chrono::seconds{1}) +
          " s for a function or a snapshot of that stream, which now continues without it. Do not drop the last "
          "handle while you hold a lock that such a function needs");
}

bool Graph::is_entered_here() {
  const MutexLock lock(shape_mutex());
  return is_among(innermost_graph);
}

HandleHold::HandleHold(const GraphHold& hold) : GraphHold(hold) {
  if (graph_) graph_->add_handle();
}

HandleHold::~HandleHold() {
  const Shared<Graph> graph = std::move(graph_);
  if (!graph) return;
  graph->remove_handle();
  if (graph->remove_owner()) graph->await_end();
}

const InGraph* InGraph::innermost() { return innermost_graph; }

void InGraph::enter(const Shared<Graph>& graph) {
  graph_ = graph;
  outer_ = std::exchange(innermost_graph, this);
}

void InGraph::leave() const { innermost_graph = outer_; }

GraphVisit::GraphVisit(const Shared<Graph>& graph) {
  if (graph && graph->begin_visit()) enter(graph);
}

GraphVisit::~GraphVisit() {
  if (!graph_) return;
  leave();
  graph_->end_visit();
}

UserCall::UserCall(const Shared<Graph>& graph) {
  const MutexLock lock(shape_mutex());
  Graph& whole = graph->root();
  if (whole.phase_ == Graph::Phase::kEnded) return;
  ++whole.user_calls_;
  enter(graph);
}

UserCall::~UserCall() {
  if (!graph_) return;
  leave();
  const MutexLock lock(shape_mutex());
  if (--graph_->root().user_calls_ == 0) Graph::wake_end_waits();
}

}  // namespace penstock::detail
