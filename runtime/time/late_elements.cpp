// Counts the elements that came too late for a window or join, and writes the warnings that tell the user how many are
// missing from the results and which option would help.
#include "penstock/detail/time/late_elements.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "penstock/detail/graph/observers.hpp"
#include "penstock/detail/graph/shape_cache.hpp"
#include "penstock/detail/graph/timing.hpp"
#include "penstock/detail/time/nanos.hpp"
#include "penstock/log.hpp"
#include "penstock/saved_state.hpp"
#include "runtime/state/afresh.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"
#include "runtime/time/clock_facts.hpp"

namespace penstock::detail {
namespace {

// The shortest time between two warnings of one input.
constexpr std::chrono::seconds kBetweenLateLines{10};

// Formats a delay. It rounds up, so that the delay suffices as it is printed.
std::string text_of_delay(Duration delay) {
  using namespace std::chrono_literals;
  const auto in = [delay](Duration unit) { return std::to_string((delay - 1ns) / unit + 1); };
  if (delay < 1s) return in(1ms) + " ms";
  if (delay <= 10min) return in(1s) + " s";
  return delay <= 10h ? in(1min) + " min" : in(1h) + " h";
}

std::string text_of_late_share(std::uint64_t part, std::uint64_t all) {
  const auto tenths = static_cast<unsigned>(1000 * static_cast<long double>(part) / std::max(part, all));
  return tenths == 0 ? "under 0.1 %" : std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " %";
}

std::string late_elements_text(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " late element" : " late elements");
}

}  // namespace

// The data for the messages about late elements. It refers to no other node, because the summary may be logged while
// the graph is destroyed. A clock is the shared record of one event_time() node: its options, and the max_delay that
// would have been enough for its elements.
struct LateElements::Account {
  // Returns whether any event_time() before the owner has this option.
  bool has(bool EventTimeOptions::*option) const {
    return std::ranges::any_of(clocks, [option](const auto& clock) { return clock->options.*option; });
  }
  std::int64_t enough_delay() const {
    std::int64_t most = earlier_delay;
    for (const auto& clock : clocks) most = std::max(most, clock->enough_delay.load());
    return most;
  }
  std::string remedy(const char* accessor) const {
    return std::string(has(&EventTimeOptions::any_order)
                           ? ""
                           : "If the input is not sorted by time, set any_order of event_time(). ") +
           "Raise max_delay of event_time() for elements that arrive later, or use " + accessor +
           ". If one wrong time has moved the watermark, set max_ahead or max_jump";
  }

  // It detects changes of the graph's edges.
  ShapeWatch shape;
  // These belong to the event_time() nodes before the owner, as `shape` has last seen them.
  Clocks clocks;
  // This max_delay, in ns, would have been enough in earlier runs.
  std::int64_t earlier_delay = 0;
  // This many elements were dropped since the last line of the log.
  std::uint64_t unlogged = 0;
  // The last summary has named this number of elements.
  std::uint64_t in_summary = 0;
  // No further warning is logged before this time.
  std::chrono::steady_clock::time_point next_line;
};

// Notes in the description of a node's output that its elements have no event time.
void remove_times(Timing& timing) { timing = {.some_untimed = true}; }

LateElements::LateElements(const NodeBase& owner, const char* accessor) : owner_(owner), accessor_(accessor) {}

LateElements::~LateElements() { finish(); }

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
  return node && node->as_outlet()->downstreams().count() > 0 ? std::move(node) : nullptr;
}

LateElements::Account& LateElements::account() {
  if (!account_) account_.reset(new Account);
  if (account_->shape.take_change()) account_->clocks = clocks_before(owner_);
  return *account_;
}

void LateElements::show(const void* element, const std::type_info& type, const Delivery& delivery) const {
  if (ElementObserver* const samples = samples_of(owner_)) samples->is_late(type, element, delivery);
}

NodePtr LateElements::note(EventNanos time, EventNanos watermark) {
  NodePtr node = listener();
  // An element that no node reads is dropped, which may log a warning or throw.
  if (node) {
    passed_on_.fetch_add(1, std::memory_order_relaxed);
  } else {
    drop(1, time, watermark);
  }
  return node;
}

void LateElements::drop(std::uint64_t elements, EventNanos time, EventNanos watermark) {
  Account& late = account();
  const auto details = [&] {
    return " with the time " + text_of_time(time) + ", at the watermark " + text_of_time(watermark) + ". " +
           late.remedy(accessor_);
  };
  // An error that is raised loses its element too. It therefore counts as dropped, so that the next run still warns of
  // incomplete results. An element that gets a retry or a dead letter (is_careful()) does not count.
  const bool is_error = late.has(&EventTimeOptions::late_is_error);
  if (!is_error || (owner_.life()->error_kind() == ErrorPolicy::Kind::kRaise && !owner_.is_careful())) {
    dropped_.store(dropped() + elements, std::memory_order_relaxed);
    if (is_error) raised_.store(raised() + elements, std::memory_order_relaxed);
  }
  if (is_error) throw Error("'" + owner_.name() + "' has got a late element" + details());
  late.unlogged += elements;
  const auto now = std::chrono::steady_clock::now();
  if (now < late.next_line) return;
  late.next_line = now + kBetweenLateLines;
  const std::uint64_t unlogged = std::exchange(late.unlogged, 0);
  log(LogLevel::kWarning, "stream",
      "'" + owner_.name() + "' has dropped " +
          (unlogged == 1 ? "a late element" : late_elements_text(unlogged) + ", the last one") + details());
}

void LateElements::finish() {
  const std::uint64_t all = dropped() + dropped_earlier_;
  // `account_` exists if `all` is not 0, because drop() and saves() create it.
  if (all == 0 || std::exchange(account_->in_summary, all) == all) return;
  std::string text = "the results of '" + owner_.name() + "' lack " + late_elements_text(all);
  if (dropped() == 0) {
    text += ", which earlier runs have dropped";
  } else {
    text += ". This run has dropped " + std::to_string(dropped()) + " of " + std::to_string(input_) + " (" +
            text_of_late_share(dropped(), input_) + ")";
  }
  if (const std::int64_t delay = account_->enough_delay(); delay > 0)
    text += ". A max_delay of " + text_of_delay(Duration(delay)) + " would have sufficed";
  text += ". " + account_->remedy(accessor_);
  if (owner_.snapshotter() != nullptr)
    text += std::string(". The saved state is past these elements. To count them after that change, ") + kStartAfresh;
  log(LogLevel::kWarning, "stream", text);
}

void LateElements::saves(SavedState& saved) {
  Account& late = account();
  // The next calls write these two numbers into a snapshot, or overwrite them with the loaded ones.
  std::uint64_t all = dropped() + dropped_earlier_;
  std::int64_t delay = late.enough_delay();
  saved.numbers(all, delay);
  // After the number of shards has changed, only shard 0 inherits the counts, so that they do not multiply.
  if (!saved.is_loading() || (is_merging(saved) && saved.shard().index != 0)) return;
  dropped_earlier_ += all;
  late.earlier_delay = delay;
}

}  // namespace penstock::detail
