// Decides when the snapshots of a graph begin: on a timer, for save(), and at the end of the input. It also stops the
// job when no further snapshot may be written, and explains why a snapshot is stuck.
#include "runtime/persist/snapshot_coordinator.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/waiter.hpp"
#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "penstock/persist_options.hpp"
#include "runtime/exchange/exchange.hpp"
#include "runtime/graph/errors/shortage.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/loop/interrupts.hpp"
#include "runtime/persist/copies/server.hpp"
#include "runtime/persist/node_snapshotter.hpp"
#include "runtime/state/health_probe.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::detail {
namespace {

// After this many periods without a committed snapshot, the user gets a warning.
constexpr unsigned kTicksUntilStuck = 10;
// If its snapshots are skipped, save() gives up after this many.
constexpr int kMostAttempts = 20;

// The wait of one save(). The snapshot or a timer ends it, whichever comes first.
struct SaveWait {
  enum State : std::uint8_t { kWaiting, kOver, kTooLate };

  explicit SaveWait(Loop::Done wake) : done(std::move(wake)) {}
  void end(State how, std::exception_ptr error) {
    State waiting = kWaiting;
    if (state.compare_exchange_strong(waiting, how)) std::exchange(done, nullptr)(std::move(error));
  }

  Loop::Done done;
  std::atomic<State> state{kWaiting};
};

// Whether the node is a source that saves its position, so that the next run can emit its elements again.
bool has_position(const NodePlan& plan) { return plan.is_named_by_user && plan.inlets.empty(); }

// Returns whether the end of this node reaches a batch or a window without waiting for a table.
bool flushes_with_its_end(NodeBase& node) {
  const auto has_table = [](NodeBase& each) { return each.facts().has_table; };
  return std::ranges::any_of(nodes_after(node, kOnlyStreams, has_table),
                             [](const NodePtr& each) { return each->facts().role == Role::kWindow; });
}

// Calls `action` where the node's elements pass. Without a loop, that is the calling thread.
void on_thread_of(NodeBase& node, Loop::Callback action) {
  if (node.loop() != nullptr) {
    node.loop()->post(node.while_alive(std::move(action)));
  } else {
    action();
  }
}

}  // namespace

// Passes the errors of the writer to the graph's error handler, on the loop of a node if it has one. If the graph ends
// before that loop gets to an error, the coordinator's destructor passes it on. The class is thread-safe.
class SnapshotCoordinatorImpl::Reporter : public std::enable_shared_from_this<Reporter> {
 public:
  explicit Reporter(const NodeBase& node) : graph_(node.graph()), loop_(node.context().domain->shared_loop()) {}

  void report(std::exception_ptr error) {
    {
      const MutexLock lock(mutex_);
      waiting_.push_back(std::move(error));
    }
    const std::shared_ptr<Loop> loop = loop_.lock();
    if (!loop) return pass_on();
    loop->post([self = shared_from_this(), flight = Flight(graph_)] {
      if (const GraphVisit visit{self->graph_}) self->pass_on();
    });
  }

  void pass_on() {
    UniqueLock lock(mutex_);
    const std::vector<std::exception_ptr> errors = std::exchange(waiting_, {});
    lock.unlock();
    for (const std::exception_ptr& error : errors) graph_->report(error);
  }

 private:
  const Shared<Graph> graph_;
  const std::weak_ptr<Loop> loop_;
  Mutex mutex_;
  std::vector<std::exception_ptr> waiting_ PENSTOCK_GUARDED_BY(mutex_);
};

std::shared_ptr<SnapshotCoordinatorImpl> SnapshotCoordinatorImpl::start(
    SnapshotPlan graph_plan, Replay replay, std::unique_ptr<StateStore> store, FileHeader header, const Snapshot& first,
    const std::shared_ptr<CrashLoopDetector>& crash_detector, Duration every) {
  const std::shared_ptr<SnapshotCoordinatorImpl> self(new SnapshotCoordinatorImpl(std::move(graph_plan), every));
  std::vector<NodePlan>& plans = self->plans_;
  // 1. Find the roots, and start the writer. In virtual time, the writer has no thread, so that tests are repeatable.
  bool has_virtual_time = false;
  for (std::size_t i = 0; i < plans.size(); ++i) {
    if (plans[i].is_root) self->roots_.push_back(i);
    self->parts_ += 1 + plans[i].edges.size();
    has_virtual_time =
        has_virtual_time || (plans[i].node->loop() != nullptr && plans[i].node->loop()->has_virtual_time());
  }
  NodeBase& root = *plans.front().node;
  if (std::ranges::all_of(self->roots_, [&](std::size_t i) { return plans[i].node->loop() != nullptr; }))
    self->clock_ = &root;
  self->due_ = std::chrono::steady_clock::now() + every;
  self->lease_ = store->lease();
  self->drain_order_ = store->drain_order();
  self->reporter_ = std::make_shared<Reporter>(root);
  self->writer_ = Writer::start(std::move(store), std::move(header), first, crash_detector, !has_virtual_time,
                                std::bind_front(&Reporter::report, self->reporter_));
  // 2. The last snapshot must wait for the end of each root, and of each exchange, where other shards add elements.
  {
    const MutexLock own(self->mutex_);
    self->open_.insert(self->roots_.begin(), self->roots_.end());
    for (std::size_t i = 0; i < plans.size(); ++i) {
      if (exchange_of(*plans[i].node) != nullptr) self->open_.insert(i);
    }
  }
  // 3. Give each node its snapshotter. That sees single elements only if it may have to record them (several inputs),
  // or to hold them back without the lease (a fenced sink).
  {
    const MutexLock lock(shape_mutex());
    for (std::size_t i = 0; i < plans.size(); ++i)
      plans[i].node->set_snapshotter(new NodeSnapshotterImpl(self, plans[i], i));
    for (const NodePlan& plan : plans) {
      for (const Upstreams* const inlet :
           plan.has_several_inputs() || plan.is_fenced() ? plan.inlets : std::vector<Upstreams*>()) {
        for (OutletBase* const from : inlet->from()) from->downstreams().show_to_snapshots();
      }
    }
  }
  if (self->clock_ == nullptr && every != PersistOptions().every && root.as_source() == nullptr) {
    log(LogLevel::kWarning, "persist",
        "the option every has no effect, because '" + root.name() +
            "' has no loop. Call save() between emits, or give the stream a loop");
  }
  // 4. Begin the run.
  self->connect_tables();
  self->watch_lease();
  self->explain_crashes(*crash_detector, first);
  self->replay_and_begin(std::move(replay));
  self->watch_drain_order();
  return self;
}

SnapshotCoordinatorImpl::~SnapshotCoordinatorImpl() {
  // After hurry(), the store does not wait for the end of an outage, which would delay the exit.
  if (lease_) lease_->hurry();
  if (drain_order_) drain_order_->watch(nullptr);
  if (writer_) writer_->stop();
  if (reporter_) reporter_->pass_on();
}

NodeSnapshotterImpl& SnapshotCoordinatorImpl::snapshotter(std::size_t index) const {
  return static_cast<NodeSnapshotterImpl&>(*plans_[index].node->snapshotter());
}

void SnapshotCoordinatorImpl::explain_crashes(const CrashLoopDetector& crash_detector, const Snapshot& first) {
  std::string elements;
  std::size_t source = 0;
  for (const std::size_t root : roots_) {
    const NodePlan& plan = plans_[root];
    if (!has_position(plan)) continue;
    // Workers cannot read the files of a source whose elements are counted. One kill is no reason to give that up.
    const bool counts = crash_detector.crashes() > 1 || !plan.state.spec.offers_blocks;
    if (std::uint64_t* const counter = crash_detector.counter(source); counter != nullptr && counts)
      snapshotter(root).count_elements(*counter);
    const std::uint64_t emitted = crash_detector.emitted_before(source++);
    if (emitted == 0) continue;
    const std::string& position = first.nodes[root].position;
    elements += (elements.empty() ? "element " : " and element ") + std::to_string(emitted) + " of " + plan.title() +
                ", counted from " + (position.empty() ? "its start" : "its position (" + position + ")");
  }
  if (elements.empty()) return;
  log(LogLevel::kWarning, "persist",
      "the last " + std::to_string(crash_detector.crashes()) +
          " runs have crashed or were killed at the same snapshot. The last one got as far as " + elements +
          ". If that element, or an earlier one in a queue, crashes a function, correct the function or filter() the "
          "element out. "
          "Or move the function after scatter(), where a crash fails only its element");
}

// Each loop gets one callback, so that no element of a cycle or of another loop gets in between. Recorded elements are
// older than anything that the nodes before them emit, so the last nodes come first.
void SnapshotCoordinatorImpl::replay_and_begin(Replay replay) {
  std::map<Loop*, Replay> by_loop;
  for (auto node = replay.rbegin(); node != replay.rend(); ++node)
    by_loop[plans_[node->index].node->loop()].push_back(std::move(*node));
  if (clock_ != nullptr) on_thread_of(*clock_, [this] { tick_later(); });
  // The callbacks of this thread run last, so that those of all other loops are queued before an element can reach
  // them.
  std::vector<Loop::Callback> here;
  for (auto& [loop, nodes] : by_loop) {
    NodeBase& any = *plans_[nodes.front().index].node;
    auto run = [this, nodes = std::move(nodes), flight = Flight(any.graph())]() mutable {
      const InlineEmit scope;
      for (RestoredNode& node : nodes) node.resume(plans_[node.index]);
    };
    if (loop == nullptr || loop->on_loop_thread()) {
      here.emplace_back(std::move(run));
    } else {
      on_thread_of(any, std::move(run));
    }
  }
  for (Loop::Callback& run : here) run();
}

std::shared_ptr<Snapshot> SnapshotCoordinatorImpl::take(Reason reason) {
  std::shared_ptr<Snapshot> snapshot;
  {
    const MutexLock lock(mutex_);
    if (last_ && reason != Reason::kFurther) return last_;
    // One further node has the counts of rows.
    snapshot = writer_->open(plans_.size() + 1, parts_);
    snapshot->is_draining = is_draining_;
    snapshot->is_periodic = reason == Reason::kPeriod;
    snapshot->is_at_end = last_ || reason == Reason::kEnd;
    if (snapshot->is_at_end) last_ = snapshot;
  }
  // Start the barrier at all roots, with one callback for each loop.
  std::map<Loop*, std::vector<std::size_t>> by_loop;
  for (const std::size_t root : roots_) by_loop[plans_[root].node->loop()].push_back(root);
  for (auto& [loop, roots] : by_loop) {
    NodeBase& any = *plans_[roots.front()].node;
    Loop::Callback start = [this, roots = std::move(roots), barrier = snapshot->barrier] {
      for (const std::size_t root : roots) snapshotter(root).start_barriers(barrier);
    };
    if (loop != nullptr && loop->on_loop_thread()) {
      start();
    } else {
      on_thread_of(any, std::move(start));
    }
  }
  return snapshot;
}

bool SnapshotCoordinatorImpl::is_replaced() const {
  return lease_ && !lease_->loss().empty() && is_shard_replaced(lease_->error());
}

bool SnapshotCoordinatorImpl::awaits_other_shards() const {
  return std::ranges::any_of(plans_, [](const NodePlan& plan) {
    const Exchange* const exchange = exchange_of(*plan.node);
    return exchange != nullptr && !exchange->has_ended();
  });
}

bool SnapshotCoordinatorImpl::is_cut_short() const {
  return is_cut_short_ || *has_given_up_ || std::ranges::any_of(roots_, [this](std::size_t root) {
           const auto* const source = plans_[root].node->as_source();
           return source != nullptr && source->has_failed();
         });
}

// With a join, the wait is limited. The elements before the barrier may wait there forever for those of a source that
// has stopped.
void SnapshotCoordinatorImpl::save_before_exit() {
  const auto is_join = [](const NodePlan& plan) { return plan.inlets.size() > 1; };
  if (clock_ == nullptr || std::ranges::none_of(plans_, is_join)) return save();
  if (save_within(kPatienceAfterSignal)) return;
  log(LogLevel::kWarning, "persist", "the next run starts from an earlier snapshot, because " + problem());
}

bool SnapshotCoordinatorImpl::save_within(std::optional<Duration> limit) {
  // Refuse a call that would block the graph's own thread, and choose a loop to wait on.
  Loop* waited = nullptr;
  for (const NodePlan& plan : plans_) {
    Loop* const loop = plan.node->loop();
    if (loop == nullptr ? InlineEmit::is_in_progress() : loop->on_loop_thread())
      throw LoopError(
          "save() was called inside a function of a stream, where it would wait for itself. Call it from outside");
    if (loop != nullptr) loop->check_after_fork();
    if (waited == nullptr) waited = loop;
  }
  // Each attempt takes a snapshot and blocks until it is over. A skipped one is repeated, and an error is thrown by
  // wait().
  for (int attempt = 1;; ++attempt) {
    Waiter waiter;
    const LoopWait waits(waited, "save()", "another thread", waiter);
    const std::shared_ptr<Snapshot> snapshot = take(Reason::kAsked);
    Loop::Done done = WakeUp(waiter);
    if (waited != nullptr) done = waited->while_lasts(std::move(done));
    const auto wait = std::make_shared<SaveWait>(std::move(done));
    snapshot->when_over([wait](const Snapshot::Result& result) { wait->end(SaveWait::kOver, result.error); });
    if (limit) {
      on_thread_of(*clock_, [loop = clock_->loop(), weak = std::weak_ptr(wait), limit] {
        loop->call_at(loop->now() + *limit, [weak] {
          if (const auto late = weak.lock()) late->end(SaveWait::kTooLate, nullptr);
        });
      });
    }
    waiter.wait(waited, nullptr, *plans_.front().node->life());
    if (wait->state == SaveWait::kTooLate) return false;
    const std::string skipped = snapshot->result().skipped;
    if (skipped.empty()) return true;
    if (attempt == kMostAttempts) throw Error("save(): no snapshot is possible, because " + skipped);
  }
}

void SnapshotCoordinatorImpl::copy_to(const std::string& path) {
  if (is_server_address(path)) throw Error("copy_to() writes only files. Move the file with `penstock state copy`");
  if (std::ranges::any_of(plans_, [](const NodePlan& plan) { return plan.state.context.is_exchanged; }))
    throw Error(std::string("copy_to(): ") + kNoCopyOfOneShard);
  save();
  writer_->copy_to(path);
}

void SnapshotCoordinatorImpl::take_if_due() {
  const auto now = std::chrono::steady_clock::now();
  if (now < due_.load() || writer_->oldest_open() != 0 || *has_given_up_) return;
  due_ = now + every_;
  take(Reason::kPeriod);
}

void SnapshotCoordinatorImpl::set_awaits_input(std::size_t node, bool awaits) {
  const MutexLock lock(mutex_);
  awaiting_input_.erase(node);
  if (awaits) awaiting_input_.insert(node);
}

void SnapshotCoordinatorImpl::input_ends(std::size_t node, Delivery* delivery) {
  const NodePlan& plan = plans_[node];
  const bool may_end_last = plan.is_root || plan.node->facts().has_table || exchange_of(*plan.node) != nullptr;
  const bool flushes = may_end_last && flushes_with_its_end(*plan.node);
  {
    const MutexLock lock(mutex_);
    // open_ has the nodes whose end the last snapshot still waits for. A source with may_read_again only fills tables.
    const bool was_awaited = open_.erase(node) > 0 || plan.is_root;
    // The source of a table may end later, but a snapshot after the flush would make the incomplete windows final.
    if (flushes && !last_ &&
        std::ranges::all_of(open_, [this](std::size_t i) { return plans_[i].state.context.may_read_again; })) {
      open_.clear();
    } else if (!was_awaited) {
      return;
    }
    // If elements still wait for a table in one node, the last snapshot waits for the end of that node. Otherwise the
    // next run would pass them on again. The end mark travels on meanwhile, and must reach no batch or window before
    // the snapshot. So this works only with exactly one such node.
    if (open_.empty() && !last_ && awaiting_input_.size() == 1 && (plan.state.context.may_read_again || !flushes))
      open_ = awaiting_input_;
    if (!open_.empty()) return;
  }
  // No further end is awaited. The barrier starts here at once, so that it travels ahead of this node's end mark.
  const std::shared_ptr<Snapshot> last = take(Reason::kEnd);
  snapshotter(node).start_barriers(last->barrier);
  if (clock_ != nullptr) on_thread_of(*clock_, [this] { clock_->loop()->cancel(timer_); });
  if (delivery == nullptr) return;
  last->when_over([held = delivery->hold(), is_reported = has_given_up_](const Snapshot::Result& result) mutable {
    if (result.error && !*is_reported) held.fail(result.error);
    if (result.error || result.skipped.empty()) return;
    log(LogLevel::kWarning, "persist", "the next run starts from an earlier snapshot, because " + result.skipped);
  });
}

// A later snapshot would skip the lost element for good, so none may follow. If no source has a position, a restart
// would not bring the element back, so the job continues. Only the program can emit it again then.
void SnapshotCoordinatorImpl::give_up(const NodePlan& plan, const std::exception_ptr& error) {
  if (std::ranges::none_of(plans_, has_position) || has_given_up_->exchange(true)) return;
  const Cause cause = cause_of(error);
  const std::string text =
      (cause == Cause::kWrongResult ? plan.title() + " has refused to continue: "
       : cause == Cause::kElement   ? "an element has failed in " + plan.title() + ": "
                                    : "an element has failed in " + plan.title() + " because of an outage: ") +
      text_of_cause(error) + ". The sources stop. Fix the cause" +
      (cause == Cause::kElement ? " or give such elements up with on_error()" : "") +
      ", and restart the program to continue from the last snapshot";
  writer_->refuse_all(std::make_exception_ptr(Unavailable(text)));
  log(LogLevel::kError, "persist", text);
  stop_sources();
}

bool SnapshotCoordinatorImpl::stop_sources() {
  bool are_all_sources = true;
  for (const std::size_t root : roots_) {
    auto* const source = plans_[root].node->as_source();
    if (source != nullptr) source->stop_source();
    are_all_sources = are_all_sources && source != nullptr;
  }
  return are_all_sources;
}

// Calls step_down() on a loop when the lease is lost. Without a loop, the next element or save() notices the loss.
void SnapshotCoordinatorImpl::watch_lease() {
  const auto with_loop =
      std::ranges::find_if(plans_, [](const NodePlan& plan) { return plan.node->loop() != nullptr; });
  if (!lease_ || with_loop == plans_.end()) return;
  NodeBase& node = *with_loop->node;
  lease_->when_lost([this, life = node.life(), weak = std::weak_ptr(node.context().domain->shared_loop())] {
    if (const std::shared_ptr<Loop> loop = weak.lock()) loop->post(WhileAlive(life, [this] { step_down(); }));
  });
}

bool SnapshotCoordinatorImpl::step_down() {
  if (!has_given_up_->exchange(true)) {
    const std::exception_ptr error = lease_->error();
    writer_->refuse_all(error);
    plans_.front().node->graph()->report(error);
    for (const NodePlan& plan : plans_) {
      // The connector stops reconnecting to its server, so that the program can end.
      if (plan.state.spec.health_probe) plan.state.spec.health_probe->abandon();
    }
  }
  return stop_sources();
}

// The functions hold no strong reference, because the coordinator owns the links.
void SnapshotCoordinatorImpl::connect_tables() {
  for (std::size_t i = 0; i < plans_.size(); ++i) {
    StoreLink& link = *plans_[i].state.link;
    link.hurry = [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->hurry();
    };
    link.read_page = [this, i](std::uint64_t page) { return writer_->read_page(i, page); };
    link.state = &plans_[i].state;
  }
}

void SnapshotCoordinatorImpl::hurry() {
  if (writer_->oldest_open() != 0) return;
  // Without a timer, the source asks take_if_due() between its elements.
  if (clock_ == nullptr) return due_.store(std::chrono::steady_clock::now());
  if (is_hurried_.exchange(true)) return;
  on_thread_of(*clock_, [this] {
    is_hurried_ = false;
    if (!*has_given_up_ && writer_->oldest_open() == 0) take(Reason::kPeriod);
  });
}

void SnapshotCoordinatorImpl::tick_later() {
  {
    const MutexLock lock(mutex_);
    if (last_) return;
  }
  Loop& loop = *clock_->loop();
  timer_ = loop.call_at(loop.now() + every_, clock_->while_alive([this] { tick(); }));
}

// Runs once in each period. It warns once if nothing was committed for long, and begins a snapshot unless one is open.
void SnapshotCoordinatorImpl::tick() {
  if (*has_given_up_) return;
  tick_later();
  const std::uint64_t saved = writer_->report().saved;
  if (saved_at_tick_.exchange(saved) != saved) ticks_without_snapshot_ = 0;
  if (++ticks_without_snapshot_ == kTicksUntilStuck + 1) log(LogLevel::kWarning, "persist", problem());
  if (writer_->oldest_open() == 0) take(Reason::kPeriod);
}

std::string SnapshotCoordinatorImpl::waits_for(std::int64_t barrier) const {
  for (std::size_t i = 0; i < plans_.size(); ++i) {
    if (snapshotter(i).last_barrier() >= barrier) continue;
    if (plans_[i].is_root && snapshotter(i).entered() < barrier)
      return "it waits for the position of " + plans_[i].title();
    if (snapshotter(i).entered() >= barrier) return "it waits for the elements in " + plans_[i].title();
  }
  return "it waits for workers or for the disk";
}

// Call it with shape_mutex() or on a loop of the graph, so that the nodes exist.
std::string SnapshotCoordinatorImpl::problem() const {
  if (std::string doubt = lease_ ? lease_->problem() : ""; !doubt.empty()) return doubt;
  const std::string failure = writer_->report().problem;
  if (!failure.empty()) return "snapshots fail: " + failure;
  const std::int64_t open = writer_->oldest_open();
  const std::string skipped = writer_->last_skipped();
  return "the snapshot is stuck: " + (skipped.empty() ? waits_for(open) : skipped);
}

SnapshotReport SnapshotCoordinatorImpl::report() const {
  SnapshotReport report = writer_->report();
  report.earlier_rows = counts_->earlier();
  if (lease_) report.copies = lease_->report();
  if (!report.problem.empty() || (lease_ && !lease_->is_held()) ||
      (ticks_without_snapshot_ > kTicksUntilStuck && report.saved == saved_at_tick_))
    report.problem = problem();
  return report;
}

}  // namespace penstock::detail
