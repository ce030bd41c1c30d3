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

}  // namespace

constinit thread_local NodeRun* NodeRun::current = nullptr;

void NodeRun::begin_timing() {
  begin_ = NodeMeter::Clock::now();
  if (outer_ != nullptr) {
    outer_->meter_.running_.store(outer_->own_begin() - clock_ns(begin_), std::memory_order_relaxed);
  }
  meter_.running_.store(own_begin(), std::memory_order_relaxed);
}

std::int64_t NodeRun::own_begin() const { return clock_ns(begin_) + static_cast<std::int64_t>(behind_ns_); }

void NodeRun::end_timing() {
  const auto ns = static_cast<std::uint64_t>(std::chrono::nanoseconds(NodeMeter::Clock::now() - begin_).count());
  meter_.running_.store(0, std::memory_order_relaxed);
  if (outer_ != nullptr) {
    outer_->behind_ns_ += ns;
    outer_->meter_.running_.store(outer_->own_begin(), std::memory_order_relaxed);
  } else {
    meter_.plan_next(ns);
  }
  meter_.ran(ns - std::min(behind_ns_, ns), weight_);
}

NodeMeter::~NodeMeter() { delete samples.load(); }

void NodeMeter::ran(std::uint64_t ns, std::uint32_t weight) {
  if (ns < shortest_ns_.load(std::memory_order_relaxed)) shortest_ns_.store(ns, std::memory_order_relaxed);
  if (ns > longest_ns_.load(std::memory_order_relaxed)) longest_ns_.store(ns, std::memory_order_relaxed);
  add(busy_ns_, ns * weight);
  add(run_times_[std::min<std::size_t>(static_cast<std::size_t>(std::bit_width(ns)), kBuckets - 1)], weight);
}

void NodeMeter::failed(const std::exception_ptr& error, std::string origin) {
  ExceptionText what;
  try {
    std::rethrow_exception(error);
  } catch (...) {
    what = describe_exception();
  }
  add(failed_, 1);
  // In a forked child, a thread of the parent may have the lock forever.
  if (!mutex_.try_lock()) return;
  const MutexLock lock(mutex_, std::adopt_lock);
  errors_.push_back({Clock::now(), std::move(what.type), std::move(what.text), std::move(origin)});
  if (errors_.size() > kMostErrors) errors_.pop_front();
}

NodeFigures NodeMeter::figures() const {
  NodeFigures figures{taken_, emitted_, failed_, busy_ns_};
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
  const NodeMeter& meter = node.need_meter();
  if (OutletBase* const outlet = node.facts().is_scatter ? nullptr : node.as_outlet()) outlet->downstreams().watch();
  return meter;
}

void watch(NodeBase& node) {
  if (node.meter() != nullptr) return;
  NodeReport report{};
  node.report(report);
  if (!report.on_workers) start_meter(node);
}

}  // namespace penstock::detail
