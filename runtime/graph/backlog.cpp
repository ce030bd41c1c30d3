// Delays the marks of a node that queues elements, so that no mark overtakes an element that came before it.
//
// Each waiting mark has a *turn*, like a number in a queue: the count of elements that must have left before the mark
// may pass. left() increases that count, and passes the marks whose turn has come.
#include "penstock/detail/graph/backlog.hpp"

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "runtime/graph/passage.hpp"

namespace penstock::detail {

// The marks that wait, in their order. `left` counts the elements that have left since this object was made.
struct Backlog::Marks {
  struct Waiting {
    Mark mark;
    Delivery delivery;
    std::uint64_t turn;  // the value of `left` at which the elements before it have left
  };
  explicit Marks(NodeBase& owner) : node(owner) {}

  NodeBase& node;
  std::deque<Waiting> waiting;
  std::uint64_t left = 0;
};

Backlog::Backlog(End end) : end_(end) {}
Backlog::~Backlog() = default;

bool Backlog::left(Pass pass) {
  const bool more = --size_ > 0;
  // The flight lasts until this function returns, so that drain() also waits for the results of the watermarks.
  const Flight last = more ? Flight() : std::move(flight_);
  if (marks_) ++marks_->left;
  while (marks_) {
    Marks::Waiting& first = marks_->waiting.front();
    // The first mark still waits if its turn has not come, or if it is an end that must also wait for later elements.
    if (first.turn > marks_->left || (more && first.mark.is_end() && end_ == End::kLast)) break;
    Marks::Waiting next = std::move(first);
    marks_->waiting.pop_front();
    // Passing the mark may call this backlog again, so its state is updated first.
    NodeBase& node = marks_->node;
    if (marks_->waiting.empty()) marks_.reset();
    // No emit() waits for a watermark, so it gets a delivery of its own.
    if (next.mark.is_watermark()) {
      InputTimes::pass_detached(node, [&](Delivery& own) { pass(next.mark, own); });
    } else {
      pass(next.mark, next.delivery);
    }
  }
  return more;
}

bool Backlog::left_slowly(NodeBase& node) {
  return left([&node](Mark mark, Delivery& delivery) { node.pass_down(mark, delivery); });
}

void Backlog::pass(NodeBase& node, Mark mark, Delivery& delivery) {
  if (empty()) return node.pass_down(mark, delivery);
  keep(node, mark, delivery);
}

void Backlog::keep(NodeBase& node, Mark mark, Delivery& delivery) {
  if (!marks_) marks_.reset(new Marks(node));
  auto& waiting = marks_->waiting;
  const std::uint64_t turn = marks_->left + size_;
  // A watermark replaces the previous one if no element is between them.
  if (mark.is_watermark() && !waiting.empty() && waiting.back().mark.is_watermark() && waiting.back().turn == turn)
    waiting.pop_back();
  // In a cycle, the end may wait for elements that enter after it. A barrier or a probe goes before such an end,
  // because those elements would otherwise overtake it.
  const bool precedes_end = (mark.is_barrier() || mark.is_probe()) && !waiting.empty() && waiting.back().mark.is_end();
  waiting.insert(waiting.end() - (precedes_end ? 1 : 0),
                 {mark, mark.is_watermark() ? Delivery() : delivery.hold(), turn});
}

void Backlog::pass_or_overtake(NodeBase& node, Mark mark, Delivery& delivery) {
  if (mark.is_barrier()) {
    node.pass_down(mark, delivery);
  } else {
    pass(node, mark, delivery);
  }
}

Backlog::Watermarks Backlog::watermarks_among(std::size_t stored) const {
  Watermarks watermarks;
  if (!marks_) return watermarks;
  // The node saves only its newest `stored` elements. `gone` is the turn at which the first of them is the oldest.
  const std::uint64_t gone = marks_->left + size_ - stored;
  for (const Marks::Waiting& each : marks_->waiting) {
    if (each.mark.is_watermark() && each.mark.time != kEndOfTime)
      watermarks.emplace_back(std::max(each.turn, gone) - gone, each.mark.time);
  }
  return watermarks;
}

// Counts the loaded elements, and keeps each watermark at its place among them. It counts one extra element at the
// front, so that all watermarks wait until the node calls left() in on_restored().
void Backlog::restore(NodeBase& node, std::size_t stored, const Watermarks& watermarks) {
  Delivery none;
  entered(node.graph());
  std::size_t count = 0;
  for (const auto& [before, time] : watermarks) {
    for (; count < std::min<std::uint64_t>(before, stored); ++count) entered();
    keep(node, Mark::watermark(time), none);
  }
  for (; count < stored; ++count) entered();
}

Delivery* Backlog::waiting_end() {
  return marks_ && marks_->waiting.back().mark.hurries() ? &marks_->waiting.back().delivery : nullptr;
}

void Backlog::abandon() {
  marks_.reset();
  flight_ = {};
}

}  // namespace penstock::detail
