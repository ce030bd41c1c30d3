// from_iterable(range): emits the elements of a range (container, view or generator), then ends.
//
//   out  123|
//
// stop() takes effect before the next element, and start() continues there.
//
// With persist(), a restart continues at the saved position. persist() refuses a range whose earlier elements have changed,
// if they are strings or have an encoding (codec.hpp). For that, it reads the range up to the position. Of a view that
// computes its elements, such as iota or transform, it compares only the first 16 and those at powers of two. Except for
// iota, it only logs a difference, because a function may use the clock or a server.
//
// Parameters:
// - range: moved into the source. The elements of a container are moved out of it. The elements of a view are copied,
//   because others may use them too. String literals in braces become a stream of std::string.
// - options.loop: the loop that the source runs on. Default: the loop of the graph, or none if the graph has none.
//
// Errors: if the range throws, the source's ErrorPolicy handles the exception. If reading an element threw, the source
// skips this element. If advancing the iterator threw, the stream ends. Without a loop, start() throws the first error
// after it has emitted all elements. With a loop, the graph's error handler and the next drain() get the errors.
//
// Thread safety: without a loop, start() emits all elements on the calling thread before it returns. With a loop,
// start() returns at once, and drain() waits for the end of the range.
//
// Example:
//
//   auto numbers = penstock::from_iterable({1, 2, 3});
//   numbers.map(f).sink(g);
//   numbers.start();
#pragma once

#include <algorithm>
#include <cstdint>
#include <exception>
#include <initializer_list>
#include <memory>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/source_progress.hpp"
#include "penstock/detail/graph/source_throttle.hpp"
#include "penstock/detail/graph/waiter.hpp"
#include "penstock/detail/loop/coroutine.hpp"
#include "penstock/detail/sources/range_digest.hpp"
#include "penstock/nodes/options.hpp"
#include "penstock/saved_state.hpp"
#include "penstock/source.hpp"

namespace penstock {
namespace detail {

// Throws Error if the range is shorter than a snapshot says.
void check_index(std::uint64_t index, std::uint64_t size);

// Emits each element of a range when the previous one has been delivered, then ends.
template <class Range>
class IterableNode : public NodeBase, public Outlet<std::ranges::range_value_t<Range>>, public SourceControl {
  using T = std::ranges::range_value_t<Range>;

 public:
  IterableNode(NodeContext context, Range range)
      : NodeBase(std::move(context), "from_iterable", {.begins_again = true, .may_be_endless = !kHasEnd}),
        range_(std::move(range)) {}
  NodeBase& node() override { return *this; }

  void start_source() override {
    check_files_of(*this);
    running_ = true;
    throttle_->set_run(SourceThrottle::Run::kRunning);
    if (!this->downstreams().anybody_listens()) return stop_source();
    if (loop() == nullptr) return emit_inline();
    graph()->announce(Graph::Change::kSources);
    need_loop({}).post(while_alive([this, hold = GraphHold(graph()), flight = Flight(graph())]() mutable {
      if (pumping_) return;  // started again before the stop was noticed
      pumping_ = true;
      // In a template, clang 16 does not destroy the argument of `hold = {}`, and the graph would never end.
      running_ends_ =
          loop()->while_lasts([hold = std::move(hold), flight = std::move(flight)](std::exception_ptr) mutable {
            const GraphHold released = std::move(hold);
          });
      pump();
    }));
  }
  void stop_source() override {
    running_ = false;
    throttle_->set_run(SourceThrottle::Run::kStopped);
    graph()->announce(Graph::Change::kSources);
  }
  bool is_running() const override { return running_ && !this->life()->refuses(); }
  bool is_finite() const override { return true; }
  std::shared_ptr<SourceThrottle> throttle() const override { return throttle_; }
  const SourceProgress* progress() const override { return &progress_; }

  void saves(SavedState& saved) override {
    saved.index(index_);
    if constexpr (std::ranges::sized_range<Range>) {
      if (saved.is_loading()) check_index(index_, static_cast<std::uint64_t>(std::ranges::size(range_)));
    }
    if (saved.is_loading() && index_ > 0) read_to_position();
    digest_.saves(saved, RangeDigest::kind_of<T>(kComputes), index_, kComputes && !kIsIota<Range>);
  }

 private:
  static constexpr bool kHasEnd = std::ranges::sized_range<Range> || std::ranges::common_range<Range>;
  // Such elements may be costly, and there may be very many.
  static constexpr bool kComputes =
      std::ranges::view<Range> && !std::is_reference_v<std::ranges::range_reference_t<Range>>;

  static std::uint64_t next_to_compare(std::uint64_t index) { return kComputes ? next_sample(index) : index; }

  // Ends at the last element that was emitted. A range that can be read only once continues there.
  void read_to_position() {
    auto at = std::ranges::begin(range_);
    for (std::uint64_t index = 0;;) {
      if (at == std::ranges::end(range_)) return check_index(index_, index);
      if (next_to_compare(index) == index) digest_.add_from<T>(at);
      if (index + 1 == index_) break;
      const bool jumps = std::ranges::random_access_range<Range> &&
                         (std::ranges::sized_range<Range> ||
                          std::is_same_v<std::ranges::sentinel_t<Range>, std::unreachable_sentinel_t>);
      const std::uint64_t step = jumps ? std::min(next_to_compare(index + 1), index_ - 1) - index : 1;
      std::ranges::advance(at, static_cast<std::ranges::range_difference_t<Range>>(step));
      index += step;
    }
    if constexpr (!std::ranges::forward_range<Range>) next_.emplace(std::move(at));
  }

  bool goes_on() const { return running_ && !exhausted_ && !this->life()->closed(); }

  // Whether there is a further element that needs no wait. A function or a generator may block before it gives one.
  bool has_ready_element() {
    if constexpr (std::ranges::sized_range<Range> && std::ranges::forward_range<Range> &&
                  (!kComputes || kIsIota<Range>)) {
      return index_ < static_cast<std::uint64_t>(std::ranges::size(range_));
    } else {
      return false;
    }
  }

  // Calls `push_one` once, or for as long as it returns true and elements are ready. Those calls share a burst, whose error is
  // the result.
  template <class Push>
  std::exception_ptr while_ready(Push push_one) {
    if (has_ready_element()) {
      return in_burst(*this, [&] {
        while (push_one() && goes_on() && has_ready_element()) {
        }
      });
    }
    push_one();
    return nullptr;
  }

  // start() throws the first error, as emit() would. The graph reports the others.
  void emit_inline() {
    const InlineEmit scope;
    std::exception_ptr first;
    const auto note = [&](std::exception_ptr error) {
      if (error && first) graph()->report(std::move(error));
      if (!first) first = std::move(error);
    };
    while (goes_on()) {
      std::optional<Delivery> last;
      note(while_ready([&] {
        Delivery delivery;
        try {  // guarded() would cost an indirect call for each element
          step(delivery);
        } catch (...) {
          handle_error(std::current_exception(), delivery);
        }
        if (!delivery.immediate_success()) last.emplace(std::move(delivery));
        if (!last && snapshotter() != nullptr) snapshotter()->between_elements();
        return !last;
      }));
      if (!last) continue;
      note(wait(*std::move(last), *this->life()));
      if (snapshotter() != nullptr) snapshotter()->between_elements();
    }
    stop_source();
    if (first) std::rethrow_exception(first);
  }

  static std::exception_ptr wait(Delivery delivery, const NodeLife& life) {
    if (delivery.immediate()) return delivery.take_error();
    Waiter waiter;
    std::move(delivery).finish([&](std::exception_ptr error) { waiter.complete(std::move(error)); });
    try {
      waiter.wait(nullptr, "start()", life);
    } catch (...) {
      return std::current_exception();
    }
    return nullptr;
  }

  // A persisted source must let the timer of the snapshots run.
  void pump() {
    constexpr unsigned kInARow = 32;
    unsigned turn = 0;
    bool continues = true;
    const auto push_one = [&] {
      if (snapshotter() != nullptr && ++turn > 1 && (turn > kInARow || is_time_to_yield(*loop()))) {
        loop()->post(while_alive(method<&IterableNode::pump>(this)));
        return continues = false;
      }
      const auto push = [this](Delivery& d) {
        step(d);
        if (!exhausted_) throttle_->after_element(d);
      };
      return continues = deliver(*this, {}, push, method<&IterableNode::pump>(this));
    };
    while (goes_on()) {
      if (const std::exception_ptr error = while_ready(push_one)) graph()->report(error);
      if (!continues) return;
    }
    pumping_ = false;
    std::exchange(running_ends_, nullptr)(nullptr);  // last, because it may destroy this node
  }

  // Emits the next element, or the end.
  void step(Delivery& delivery) {
    if (at_element(delivery)) {
      const std::uint64_t index = index_++;
      progress_.set_done(index_);
      T element = take();
      if (snapshotter() != nullptr && next_to_compare(index) == index) digest_.add(element);
      return this->push_down(std::move(element), delivery);
    }
    exhausted_ = true;
    throttle_->catch_up();
    this->close();
    graph()->announce(Graph::Change::kSources);
    this->end_down(delivery);
  }

  T take() {
    if constexpr (std::ranges::view<Range> || std::ranges::borrowed_range<Range>) {
      return T(**next_);
    } else {
      return T(std::ranges::iter_move(*next_));
    }
  }

  // Advances the iterator only when the next element is needed, so that a generator does not run ahead.
  bool at_element(Delivery& delivery) {
    try {
      if (next_) {
        ++*next_;
      } else {
        if constexpr (std::ranges::sized_range<Range>)
          progress_.set(index_, static_cast<std::uint64_t>(std::ranges::size(range_)), ProgressUnit::kElements);
        next_.emplace(std::ranges::begin(range_));
        for (std::uint64_t skipped = 0; skipped < index_ && *next_ != std::ranges::end(range_); ++skipped) ++*next_;
      }
      return *next_ != std::ranges::end(range_);
    } catch (...) {
      handle_error(std::current_exception(), delivery);
      return false;
    }
  }

  Range range_;
  std::optional<std::ranges::iterator_t<Range>> next_;
  std::uint64_t index_ = 0;  // of the next element
  RangeDigest digest_;       // of the elements before it
  const std::shared_ptr<SourceThrottle> throttle_ = std::make_shared<SourceThrottle>(SourceThrottle::Kind::kRange);
  SourceProgress progress_;
  std::atomic<bool> running_{false};
  bool exhausted_ = false;
  bool pumping_ = false;
  Loop::Done running_ends_;  // holds the graph until it is called
};

}  // namespace detail

// Returns a source that emits the elements of a range, then ends.
template <std::ranges::input_range Range>
auto from_iterable(Range range, TimeOptions options = {}) {
  using Node = detail::IterableNode<Range>;
  using T = std::ranges::range_value_t<Range>;
  static_assert(!std::ranges::view<Range> || std::is_constructible_v<T, std::ranges::range_reference_t<Range>>,
                "the elements of this view cannot be copied: move their container into from_iterable()");
  auto context = detail::NodeContext::fresh();
  if (options.loop) context.domain->set(options.loop.get());
  detail::GraphHold hold(context.graph);
  auto& node = detail::make_node<Node>(std::move(context), std::move(range));
  return Source<T>(Stream<T>(std::move(hold), &node), &node);
}

// Returns a source that emits these elements, then ends.
template <class T>
auto from_iterable(std::initializer_list<T> elements, TimeOptions options = {}) {
  return from_iterable(std::vector<detail::Stored<T>>(elements.begin(), elements.end()), options);
}

}  // namespace penstock
