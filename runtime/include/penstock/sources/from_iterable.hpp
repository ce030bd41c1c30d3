// from_iterable(range): emits the elements of a range (container, view or generator), then ends.
//
//   out  123|
//
// stop() takes effect before the next element, and start() continues there.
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

#include <cstdint>
#include <exception>
#include <initializer_list>
#include <memory>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "penstock/detail/graph/waiter.hpp"
#include "penstock/detail/state/saving.hpp"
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
      : NodeBase(std::move(context), "from_iterable"), range_(std::move(range)) {}
  NodeBase& node() override { return *this; }

  void start_source() override {
    running_ = true;
    if (!this->downstreams().anybody_listens()) return stop_source();
    if (loop() == nullptr) return emit_inline();
    need_loop({}).post(while_alive([this, hold = GraphHold(graph()), flight = Flight(graph())]() mutable {
      if (pumping_) return;  // started again before the stop was noticed
      pumping_ = true;
      running_ends_ = loop()->while_lasts([hold = std::move(hold), flight = std::move(flight)](std::exception_ptr) {});
      pump();
    }));
  }
  void stop_source() override { running_ = false; }
  bool is_running() const override { return running_ && !this->life()->refuses(); }
  bool is_finite() const override { return true; }

  void saves(SavedState& saved) override {
    saved.index(index_);
    if constexpr (std::ranges::sized_range<Range>) {
      if (saved.is_loading()) check_index(index_, static_cast<std::uint64_t>(std::ranges::size(range_)));
    }
  }

 private:
  bool goes_on() const { return running_ && !exhausted_ && !this->life()->closed(); }

  // start() throws the first error, as emit() would. The graph reports the others.
  void emit_inline() {
    const InlineEmit scope;
    std::exception_ptr first;
    while (goes_on()) {
      Delivery delivery;
      guarded(*this, delivery, [&] { step(delivery); });
      auto error = wait(std::move(delivery), *this->life());
      if (error && first) graph()->report(std::move(error));
      if (!first) first = std::move(error);
      if (saving() != nullptr) saving()->between_elements();
    }
    running_ = false;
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
    for (unsigned turn = 1; goes_on(); ++turn) {
      if (turn > kInARow && saving() != nullptr) return loop()->post(while_alive(method<&IterableNode::pump>(this)));
      const bool delivered = deliver(
          *this, {}, [this](Delivery& d) { step(d); }, method<&IterableNode::pump>(this));
      if (!delivered) return;
    }
    pumping_ = false;
    std::exchange(running_ends_, nullptr)(nullptr);  // last, because it may destroy this node
  }

  // Emits the next element, or the end.
  void step(Delivery& delivery) {
    if (at_element(delivery)) {
      ++index_;
      return this->push_down(take(), delivery);
    }
    exhausted_ = true;
    this->close();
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
