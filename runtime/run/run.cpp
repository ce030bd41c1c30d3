// Implements run(), which is the whole life of a job. It starts the sources, waits for their end or a signal, saves or
// flushes the graphs, and turns the first error into a log line and an exit code.
#include "penstock/run.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/waiter.hpp"
#include "penstock/log.hpp"
#include "runtime/graph/errors/error_origins.hpp"
#include "runtime/graph/errors/shortage.hpp"
#include "runtime/graph/errors/wrong_results.hpp"
#include "runtime/graph/graph_sources.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/graph/unflushed.hpp"
#include "runtime/loop/interrupts.hpp"
#include "runtime/monitor/progress/job_progress.hpp"
#include "runtime/state/afresh.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::detail {

// Wakes run() when a source has stopped or a signal has arrived. Thread-safe.
class RunBell : public GraphWatcher {
 public:
  void wake() override {
    const MutexLock lock(mutex_);
    rung_.notify_all();
  }

  // Blocks until is_over(). `loops_in_calls` are the loops without a thread, which run only while somebody waits for
  // them, so they run here. They give no notice when another thread posts to them, so they are polled.
  void wait(const std::vector<Loop*>& loops_in_calls, absl::FunctionRef<bool()> is_over) {
    constexpr std::chrono::milliseconds kTurn{1};
    while (!is_over()) {
      for (Loop* const loop : loops_in_calls) loop->run_until(is_over);
      UniqueLock lock(mutex_);
      if (loops_in_calls.empty()) {
        rung_.wait(lock.native(), is_over);
      } else {
        rung_.wait_for(lock.native(), kTurn, is_over);
      }
    }
  }

 private:
  Mutex mutex_;
  std::condition_variable rung_;
};

// Carries out one call of run(). It keeps the first error and continues, so that sinks still deliver their elements. It
// runs on the calling thread, except for interrupt(), which runs on the thread that waits for signals.
class Runner {
 public:
  explicit Runner(const std::vector<NodeHandle>& nodes) {
    std::vector<NodePtr> given;
    for (const NodeHandle& node : nodes) given.push_back(node.pin());
    std::vector<NodePtr> sources;
    for (const NodePtr& node : nodes_before(given, kOnlyStreams)) {
      if (node->as_source() != nullptr) {
        sources_.emplace_back(sources.emplace_back(node));
      } else if (upstreams_of(*node).empty() && node->as_outlet() != nullptr) {
        streams_.emplace_back(node);
      }
    }
    if (sources_.empty())
      throw Error("run() needs a source, such as from_textfile(): '" + nodes[0].name() + "' has none");
    add_other_inputs(sources);
    refuse_divided_inputs();
    risks_of_environment();  // It throws for a mistyped name.
    for (const Start& source : sources_) {
      if (const Loop* const loop = source.node->loop(); loop != nullptr && loop->on_loop_thread()) {
        throw LoopError(
            "run() was called on the event loop's own thread and would block it forever: use start() there");
      }
    }
  }

  int run_with_progress() {
    const JobProgress progress(source_nodes());
    return run();
  }

  // Runs the job to its end, and returns the exit code that run.hpp describes.
  int run() {
    // 1. Start the sources. take_error_count() resets the count, and JointStart keeps the first source from filling a
    // join before the others run.
    prepare_for_no_memory();
    set_interrupted(false);
    take_error_count();
    std::uint64_t errors = 0;  // start() of a source without a loop throws its first error, and reports only the others
    const Interrupts interrupts([this](int signal) { interrupt(signal); });
    {
      // from_iterable() is never paused, so look_up() would store all its elements if the table started after it.
      std::vector<Start> tables_first = sources_;
      std::stable_partition(tables_first.begin(), tables_first.end(),
                            [](const Start& each) { return only_feeds_tables(*each.node); });
      const JointStart together(source_nodes());
      for (const Start& source : tables_first) {
        source.node->graph()->watch_for(Graph::Change::kSources, bell_);
        if (signal_ == 0 && !attempt([&] { source.control->start_source(); })) ++errors;
      }
    }
    // 2. Wait for their end or a signal, and stop them.
    wait_for_sources();
    for (const Start& source : sources_) source.control->stop_source();
    const auto cut_short = std::ranges::find_if(sources_, is_cut_short);
    // 3. After a signal, save the persisted graphs. Close and flush all graphs that do not continue in the next run.
    if (signal_ != 0) save_all();
    note_unread_input();
    close_all(sources_);
    close_all(streams_);
    // A signal also ends the wait for the other shards.
    const bool leaves_shards = signal_ != 0 && std::ranges::any_of(sources_, awaits_shards);
    if (leaves_shards && !is_saved_) save_all();
    for (const Start& source : sources_) account_for_the_rest(source);
    for (const Start& source : sources_) {
      if (source.node->snapshotter() != nullptr) source.node->snapshotter()->coordinator().amend_before_exit();
    }
    // 4. Choose the exit code. If another copy has taken over the shard, that has been reported already.
    const bool ends_early = signal_ != 0 && cut_short != sources_.end();
    if (ends_early && !cut_short->control->has_failed())
      log(LogLevel::kWarning, "run", "a signal has stopped '" + cut_short->handle.name() + "' before its end");
    if (is_shard_replaced(error_)) return 1;
    if (error_) {
      errors += take_error_count();
      const std::string of_all = errors > 1 ? " (one of " + std::to_string(errors) + " errors)" : "";
      return fail("the stream has failed: " + message_with_origin(error_) + of_all + advice_on_correction());
    }
    for (const Start& source : sources_) {
      if (source.control->has_failed()) return fail("'" + source.handle.name() + "' has failed before its end");
    }
    const auto is_finite = [](const Start& source) { return source.control->is_finite(); };
    // As in a shell, 128 plus the number of the signal says that the signal has left the job unfinished.
    return ends_early || (leaves_shards && std::ranges::all_of(sources_, is_finite)) ? 128 + signal_ : 0;
  }

 private:
  // A node at which elements enter a graph: a source, or a Stream that gets them from emit().
  struct Start {
    explicit Start(const NodePtr& pinned)
        : handle(GraphHold(pinned->graph()), pinned.get()), node(pinned), control(pinned->as_source()) {}

    NodeHandle handle;
    NodePtr node;
    SourceControl* control;  // null for a Stream
  };

  std::vector<NodePtr> source_nodes() const {
    std::vector<NodePtr> nodes;
    nodes.reserve(sources_.size());
    for (const Start& source : sources_) nodes.push_back(source.node);
    return nodes;
  }

  // Adds the sources of the other inputs of joins. A join would wait in vain for an input whose source nobody starts.
  void add_other_inputs(const std::vector<NodePtr>& sources) {
    for (const NodePtr& node : nodes_before(nodes_after(sources, kOnlyStreams), kOnlyStreams)) {
      const auto* const control = node->as_source();
      if (control == nullptr || control->is_running() || node->life()->refuses()) continue;
      if (std::ranges::find(sources, node.get(), &NodePtr::get) == sources.end()) sources_.emplace_back(node);
    }
  }

  void refuse_divided_inputs() const {
    std::map<std::string, const NodeBase*> readers;
    for (const Start& source : sources_) {
      for (const std::string& input : source.control->divided_inputs()) {
        const NodeBase* const first = readers.emplace(input, source.node.get()).first->second;
        if (first == source.node.get()) continue;
        throw Error("run(): '" + first->name() + "' and '" + source.node->name() + "' both read " + input +
                    ", so each would get only a part. Use one source for both branches, or give each its own group");
      }
    }
  }

  static OutletBase& outlet_of(const Start& start) { return *start.node->as_outlet(); }
  // Whether a finite source has stopped before its end, although nodes still listen to it. A source that has reached
  // its end is closed, and then refuses() is true.
  static bool is_cut_short(const Start& source) {
    return source.control->is_finite() && !source.node->life()->refuses() &&
           outlet_of(source).downstreams().anybody_listens();
  }
  static bool awaits_shards(const Start& start) { return awaits_other_shards(*start.node); }

  static int fail(const std::string& why) {
    log(LogLevel::kError, "run", why);
    return 1;
  }

  std::uint64_t take_error_count() {
    std::uint64_t count = 0;
    for (const Start& source : sources_) count += source.node->graph()->take_error_count();
    return count;
  }

  void interrupt(int signal) {
    signal_ = signal;
    log(LogLevel::kInfo, "run", "delivering the elements in flight; a second signal ends the program at once");
    for (const Start& source : sources_) source.control->stop_source();
    set_interrupted(true);
    bell_->wake();
  }

  // Tells all nodes of the graphs whether a signal has arrived.
  void set_interrupted(bool is_interrupted) {
    const MutexLock lock(shape_mutex());
    for (const Start& source : sources_) {
      for (NodeBase* const node : source.node->graph()->borrowed_nodes()) node->life()->set_interrupted(is_interrupted);
    }
  }

  void wait_until(absl::FunctionRef<bool()> is_over) {
    std::vector<Loop*> loops;
    for (const Start& source : sources_) {
      if (Loop* const loop = source.node->loop(); loop != nullptr && runs_in_calls(*loop)) loops.push_back(loop);
    }
    bell_->wait(loops, is_over);
  }

  // Waits until the sources have stopped or a signal has come. After a failure, a table that is still being refreshed
  // must not keep the program alive.
  void wait_for_sources() {
    std::vector<Start> inputs = sources_;
    std::erase_if(inputs, [](const Start& each) { return only_feeds_tables(*each.node); });
    wait_until([&] {
      const bool has_failed = std::ranges::any_of(inputs, [](const Start& each) { return each.control->has_failed(); });
      return signal_ != 0 || std::ranges::none_of(has_failed ? inputs : sources_,
                                                  [](const Start& each) { return each.control->is_running(); });
    });
  }

  // Marks the finite sources that were not read to their end, so that windows and sinks know that their input is
  // incomplete. Without a signal or an outage, the program itself has stopped the source, and wants the results so far.
  void note_unread_input() {
    for (const Start& source : sources_) {
      if (!is_cut_short(source) || continues_in_next_run(source)) continue;
      if (!error_) error_ = source.node->graph()->take_error();
      if (signal_ != 0 || !is_fault_of_element(error_))
        source.node->life()->set(signal_ != 0 ? NodeLife::kIsCutOff : NodeLife::kHasLostElements);
    }
  }

  // Returns a hint for the error message if the snapshots have moved past the failed element, so that no restart
  // retries it.
  std::string advice_on_correction() const {
    const auto is_past_it = [](const Start& source) {
      return source.node->snapshotter() != nullptr && !source.node->snapshotter()->coordinator().is_cut_short();
    };
    if (!is_fault_of_element(error_) || !std::ranges::all_of(sources_, is_past_it)) return "";
    return std::string(". The next run does not retry failed elements. After you have corrected one, ") + kStartAfresh;
  }

  // Takes a last snapshot of each persisted graph after a signal. Such a graph keeps its incomplete batches and windows
  // for the next run.
  void save_all() {
    set_interrupted(true);  // the last snapshot depends on this, and the thread of the signal may not have set it yet
    std::map<SnapshotCoordinator*, const Start*> graphs;
    for (const Start& source : sources_) {
      if (source.node->snapshotter() == nullptr) continue;
      graphs.emplace(&source.node->snapshotter()->coordinator(), &source);
      wait_until([&source] { return !source.control->may_emit(); });
    }
    for (const auto& [graph, source] : graphs) {
      attempt([coordinator = graph] { coordinator->save_before_exit(); });
      attempt([start = source] { tell_nodes_of_exit(*start); });
    }
    for (const Start& source : sources_) {
      if (auto error = source.node->snapshotter() != nullptr ? source.node->graph()->take_error() : nullptr)
        attempt([&] { std::rethrow_exception(error); });
    }
    is_saved_ = true;
  }

  // Calls before_exit() of each node that has a loop, and waits for these calls.
  static void tell_nodes_of_exit(const Start& source) {
    source.handle.run_blocking("run()", "start()", {}, [](const NodeLife& life, Delivery& delivery) {
      for (const NodePtr& node : life.graph()->nodes()) {
        if (node->loop() == nullptr) continue;
        node->loop()->post(
            node->while_alive([&each = *node, held = delivery.hold()]() mutable { each.before_exit(held); }));
      }
    });
  }

  // Whether the stream stays open, because a later run continues from its snapshot. If all inputs have ended, the graph
  // is flushing, and no later run may come to finish that.
  bool continues_in_next_run(const Start& start) const {
    if (!is_saved_ || start.node->snapshotter() == nullptr) return false;
    const auto is_open = [&start](const Start& other) {
      // Joined sources keep their own Graph objects, but share one coordinator.
      NodeSnapshotter* const snapshotter = other.node->snapshotter();
      if (snapshotter == nullptr || &snapshotter->coordinator() != &start.node->snapshotter()->coordinator())
        return false;
      // A table that a source or emit() refreshes never ends, and does not keep the other inputs from flushing.
      const bool is_live_table =
          (other.control == nullptr || !other.control->is_finite()) && only_feeds_tables(*other.node);
      return !other.node->life()->refuses() && (!is_live_table || other.node.get() == start.node.get());
    };
    return std::ranges::any_of(sources_, is_open) || std::ranges::any_of(streams_, is_open) || awaits_shards(start);
  }

  void close_all(std::vector<Start> starts) {
    std::erase_if(starts, [this](const Start& start) { return continues_in_next_run(start); });
    for (const Start& start : starts) attempt([&] { start.handle.close_outlet(outlet_of(start)); });
    for (const Start& start : starts) attempt([&] { start.handle.drain(); });
  }

  // Closes the dead-letter streams, which nothing else ends, and fails if a node still stores elements.
  void account_for_the_rest(const Start& source) {
    if (continues_in_next_run(source)) return;
    Graph& graph = *source.node->graph();
    // Closing one such stream may leave another without input. The loop also ends if a stream could not be closed.
    for (NodePtr errors, before; (errors = spent_dead_letter_stream(graph)) && errors != before; before = errors)
      close_all({Start(errors)});
    attempt([&] {
      source.handle.run_blocking("run()", "start()", {}, [&graph](const NodeLife&, Delivery& delivery) {
        if (auto error = find_unflushed(graph)) delivery.fail(std::move(error));
      });
    });
  }

  // Runs the action, and keeps its exception if that is the first error. Returns false if the action has thrown.
  bool attempt(absl::FunctionRef<void()> action) {
    try {
      action();
      return true;
    } catch (...) {
      if (!error_) error_ = std::current_exception();
      return false;
    }
  }

  std::vector<Start> sources_;
  std::vector<Start> streams_;
  std::exception_ptr error_;
  // save_all() has run.
  bool is_saved_ = false;
  std::atomic<int> signal_{0};
  const std::shared_ptr<RunBell> bell_ = std::make_shared<RunBell>();
};

int run_sources(std::initializer_list<NodeHandle> nodes, const RunOptions& options) {
  return run_sources(std::vector<NodeHandle>(nodes), options);
}

int run_sources(const std::vector<NodeHandle>& nodes, const RunOptions& options) {
  Runner runner(nodes);
  return options.progress ? runner.run_with_progress() : runner.run();
}

}  // namespace penstock::detail
