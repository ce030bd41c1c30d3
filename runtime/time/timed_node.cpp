#include "penstock/detail/time/timed_node.hpp"

#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/timing.hpp"
#include "penstock/log.hpp"
#include "runtime/graph/shortage.hpp"

namespace penstock::detail {

void require_times(const char* kind, NodeBase& upstream, std::initializer_list<NamedDuration> durations) {
  const Timing timing = [&] {
    const MutexLock lock(shape_mutex());
    return TimingWalk().of_output(upstream);
  }();
  const std::string call = std::string(kind) + "(): ";
  if (!timing.some_timed || timing.some_untimed) {
    throw Error(call + (timing.some_timed ? "some" : "the") + " elements of '" + upstream.name() +
                "' have no event time. Add .event_time(&Element::time) before it" +
                (timing.some_timed ? ", to each stream that leads there" : ""));
  }
  if (timing.has_revisions) {
    throw Error(
        call +
        "a window before it has allowed_lateness or early_every, so its revisions would be late or count twice. "
        "Remove that option, or add another .event_time() after that window");
  }
  for (const Duration resolution : timing.resolutions) {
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

void refuse_more(const NodeBase& node, const char* what, const char* option, std::size_t limit) {
  throw NodeIsFull("'" + node.name() + "' already has " + std::to_string(limit) + " " + what + ". Raise " + option +
                   ", or check whether an input holds the watermark back");
}

void TimeFigures::report(NodeReport& report, std::uint64_t late) const {
  report.time = {.watermark = watermark(), .open = open(), .late = late};
}

void remove_times(Timing& timing) { timing = {.some_untimed = true}; }
void note_revisions(Timing& timing) { timing.has_revisions = true; }

NodePtr LateElements::pin() const {
  const MutexLock lock(mutex_);
  return stream_ ? stream_->pin() : nullptr;
}

void LateElements::set(const NodeBase& node) {
  const MutexLock lock(mutex_);
  stream_ = node.life();
}

NodePtr LateElements::listener() const {
  NodePtr node = pin();
  return node && dynamic_cast<OutletBase&>(*node).downstreams().count() > 0 ? std::move(node) : nullptr;
}

NodePtr LateElements::note(const NodeBase& owner, EventNanos time, EventNanos watermark) {
  NodePtr node = listener();
  node ? count_.store(count() + 1, std::memory_order_relaxed) : drop(owner, 1, time, watermark);
  return node;
}

void LateElements::drop(const NodeBase& owner, std::uint64_t elements, EventNanos time, EventNanos watermark) {
  constexpr std::chrono::seconds kBetweenLines{10};
  count_.store(count() + elements, std::memory_order_relaxed);
  unlogged_ += elements;
  last_time_ = time;
  last_watermark_ = watermark;
  if (const auto now = std::chrono::steady_clock::now(); now >= next_line_) {
    next_line_ = now + kBetweenLines;
    finish(owner);
  }
}

void LateElements::finish(const NodeBase& owner) {
  const std::uint64_t dropped = std::exchange(unlogged_, 0);
  if (dropped == 0) return;
  log(LogLevel::kWarning, "stream",
      "'" + owner.name() + "' has dropped " +
          (dropped == 1 ? "a late element" : std::to_string(dropped) + " late elements, the last one") +
          " with the time " + text_of_time(last_time_) + ", at the watermark " + text_of_time(last_watermark_) +
          ". Raise max_delay of event_time(), or use " + accessor_ +
          ". If one wrong time has moved the watermark, set max_ahead or max_jump");
}

}  // namespace penstock::detail
