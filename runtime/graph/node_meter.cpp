#include "penstock/detail/graph/node_meter.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/observers.hpp"
#include "penstock/detail/tasks/registration.hpp"

namespace penstock::detail {

namespace {

std::int64_t clock_ns(NodeMeter::Clock::time_point time) {
  return std::chrono::nanoseconds(time.time_since_epoch()).count();
}

// Returns the time between two readings of the clock with nothing in between. Each measured time includes that once.
std::int64_t cost_of_clock_ns() {
  // A static with a guard could stay locked in a forked child. Threads that measure at the same time do no harm.
  static constinit std::atomic<std::int64_t> known{-1};
  if (const std::int64_t cost = known.load(std::memory_order_relaxed); cost >= 0) return cost;
  std::int64_t least = INT64_MAX;
  for (int i = 0; i < 16; ++i) {
    const std::int64_t before = clock_ns(NodeMeter::Clock::now());
    least = std::min(least, clock_ns(NodeMeter::Clock::now()) - before);
  }
  known.store(least, std::memory_order_relaxed);
  return least;
}

}  // namespace

constinit thread_local NodeRun* NodeRun::current = nullptr;

NodeRun::Pause::Pause() : run_(current) {
  if (run_ != nullptr) run_->stop_clock();
}

NodeRun::Pause::~Pause() {
  if (run_ != nullptr) run_->start_clock();
}

void NodeRun::begin() {
  of_outer_run_.emplace();
  meter_.outlet_->set_sender_timed(true);
  start_clock();
}

void NodeRun::end() {
  stop_clock();
  meter_.running_.store(0, std::memory_order_relaxed);
  meter_.outlet_->set_sender_timed(false);
  meter_.ran(static_cast<std::uint64_t>(own_ns_), turn_);
}

void NodeRun::start_clock() {
  current = this;
  started_ns_ = clock_ns(NodeMeter::Clock::now());
  meter_.running_.store(started_ns_ - own_ns_, std::memory_order_relaxed);
}

void NodeRun::stop_clock() {
  const std::int64_t ns = clock_ns(NodeMeter::Clock::now()) - started_ns_;
  own_ns_ += std::max<std::int64_t>(ns - cost_of_clock_ns(), 1);
  meter_.running_.store(-own_ns_, std::memory_order_relaxed);
  current = nullptr;
}

NodeMeter::~NodeMeter() { delete samples.load(); }

bool NodeMeter::accept_direct_edge(OutletMeter& from, Upstreams& inlet) {
  if (feeder_ == nullptr && from.direct_inlet() == nullptr) {
    from.set_direct_inlet(inlet);
    owner_of_feeder_ = from.shared_from_this();
    feeder_ = &from;
  }
  return feeder_ == &from && from.direct_inlet() == &inlet;
}

// The limit is higher on machines whose clock is slow to read.
bool NodeMeter::has_run_long() const {
  const std::int64_t long_ns = std::max<std::int64_t>(20'000, 200 * cost_of_clock_ns());
  return last_ns_.load(std::memory_order_relaxed) >= static_cast<std::uint64_t>(long_ns);
}

void NodeMeter::ran(std::uint64_t ns, MeterTurn turn) {
  if (ns < shortest_ns_.load(std::memory_order_relaxed)) shortest_ns_.store(ns, std::memory_order_relaxed);
  if (ns > longest_ns_.load(std::memory_order_relaxed)) longest_ns_.store(ns, std::memory_order_relaxed);
  // The untimed elements before a requested turn resemble the previous timed one more than this one.
  const std::uint32_t like_last = turn.is_requested ? turn.weight - 1 : 0;
  add_runs(last_ns_.load(std::memory_order_relaxed), like_last);
  add_runs(ns, turn.weight - like_last);
  last_ns_.store(ns, std::memory_order_relaxed);
}

void NodeMeter::add_runs(std::uint64_t ns, std::uint32_t runs) {
  add_alone(busy_ns_, ns * runs);
  add_alone(run_times_[std::min<std::size_t>(static_cast<std::size_t>(std::bit_width(ns)), kBuckets - 1)], runs);
}

void NodeMeter::failed(const std::exception_ptr& error, std::string origin) {
  ExceptionText what;
  try {
    std::rethrow_exception(error);
  } catch (...) {
    what = describe_exception();
  }
  add_alone(failed_, 1);
  // In a forked child, a thread of the parent may have the lock forever.
  if (!mutex_.try_lock()) return;
  const MutexLock lock(mutex_, std::adopt_lock);
  errors_.push_back({Clock::now(), std::move(what.type), std::move(what.text), std::move(origin)});
  if (errors_.size() > kMostErrors) errors_.pop_front();
}

NodeFigures NodeMeter::figures() const {
  const OutletMeter* const feeder = feeder_;
  NodeFigures figures{taken_ + (feeder != nullptr ? feeder->direct_elements() : 0), emitted_so_far(), failed_,
                      busy_ns_};
  figures.run_times.assign(run_times_.begin(), run_times_.end());
  figures.in_blocks = in_blocks_;
  figures.unwritten = unwritten_;
  figures.dropped = dropped_;
  figures.rowless = std::min(rowless_.load(), figures.failed);
  figures.longest_ns = longest_ns_;
  figures.shortest_ns = std::min(shortest_ns_.load(), figures.longest_ns);
  const std::int64_t running = running_;
  const std::int64_t running_ns = running > 0 ? clock_ns(Clock::now()) - running : -running;
  figures.running_ns = static_cast<std::uint64_t>(std::max<std::int64_t>(running_ns, 0));
  const MutexLock lock(mutex_);
  figures.errors.assign(errors_.begin(), errors_.end());
  return figures;
}

ElementObserver* samples_of(const NodeBase& node) {
  const NodeMeter* const meter = node.meter();
  return meter != nullptr ? meter->samples.load(std::memory_order_acquire) : nullptr;
}

void note_unwritten(const NodeBase& sink, std::size_t elements) {
  if (NodeMeter* const meter = sink.meter()) meter->set_unwritten(elements);
}

void note_dropped(const NodeBase& node, std::size_t elements) noexcept {
  if (NodeMeter* const meter = node.meter()) meter->add_dropped(elements);
}

void note_rowless_error(const NodeBase& node) {
  if (NodeMeter* const meter = node.meter()) meter->add_rowless();
}

// Workers measure the functions after a scatter().
const NodeMeter& start_meter(NodeBase& node) {
  const bool is_new = node.meter() == nullptr;
  NodeMeter& meter = node.need_meter();
  for (const Upstreams* const inlet : is_new ? node.inlets() : std::vector<Upstreams*>()) {
    for (OutletBase* const from : inlet->from()) from->downstreams().choose_path();
  }
  if (OutletBase* const outlet = node.facts().is_scatter ? nullptr : node.as_outlet())
    outlet->downstreams().watch(meter.outlet());
  return meter;
}

void watch(NodeBase& node) {
  if (node.meter() != nullptr) return;
  NodeReport report{};
  node.report(report);
  if (!report.on_workers) start_meter(node);
}

}  // namespace penstock::detail
