// Counts the rows in an outbox, and makes emit() wait while the outbox is full.
#include "runtime/outbox/outbox_room.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "runtime/graph/errors/shortage.hpp"

namespace penstock::detail {

void OutboxRoom::check() const {
  // This bounds the memory of the elements that are let in while a barrier is awaited.
  constexpr std::size_t kMostAboveLimit = 4'000'000;
  if (above_limit_ < kMostAboveLimit) return;
  throw FullNodeError("'" + node_.name() + "' has " + std::to_string(size_) +
                      " rows that wait for a snapshot. Make the queues of the graph smaller, or raise max_rows");
}

void OutboxRoom::add(Delivery& delivery) {
  resize(size_ + 1);
  if (size_ < limit_) return;
  // The outbox is full. An element that is let in does not wait. An emit() that brings several rows is held only once.
  if (free_ > 0) {
    --free_;
    ++above_limit_;
  } else if (waiting_.empty() || waiting_.back().id() != delivery.id()) {
    waiting_.push_back(delivery.hold());
  }
}

void OutboxRoom::remove(std::size_t rows) {
  resize(size_ - rows);
  above_limit_ -= std::min(above_limit_, rows);
  if (!is_full()) let_in(0);
}

void OutboxRoom::add_abandoned(std::size_t rows) {
  abandoned_ += rows;
  resize(size_);
}

void OutboxRoom::resize(std::size_t size) {
  size_ = size;
  note_rows();
}

void OutboxRoom::note_rows() const { note_unwritten(node_, size_ + abandoned_); }

void OutboxRoom::let_in(std::size_t elements) {
  free_ = elements;
  const std::vector<Delivery> released = std::exchange(waiting_, {});  // an emit that ends may emit again
}

}  // namespace penstock::detail
