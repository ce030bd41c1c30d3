// Gives back-pressure to a node that makes new elements between scatter() and gather(), such as flatten(). The node's
// input waits while too many of these elements are in flight.
#include "client/streams/room.hpp"

#include <utility>

namespace penstock::detail {

Ticket Room::admit(std::vector<Ticket::Element> elements) {
  {
    const MutexLock lock(mutex_);
    made_ += elements.size();
    if (pacer_) pacer_->enter(elements.size());
  }
  gate_->admit(elements.size());
  return {shared_from_this(), std::move(elements)};
}

void Room::wait(Delivery& delivery) {
  const MutexLock lock(mutex_);
  // Make the pacer as soon as the gate has one, which happens in a persisted graph. It begins with the elements that
  // are in flight already.
  if (auto terms = pacer_ ? std::nullopt : gate_->pace()) {
    pacer_
        .emplace(*std::move(terms),
                 [weak = weak_from_this()](const Pacer::Work& work) {
                   if (const auto self = weak.lock()) self->look(work);
                 })
        .enter(made_);
  }
  if (is_full()) waiting_.push_back(delivery.hold());
}

bool Room::is_full() { return made_ > gate_->limit().capacity() || (pacer_ && !pacer_->has_room()); }

void Room::free_slots(std::size_t elements, std::size_t /*bytes*/) {
  gate_->free_admitted(elements);
  UniqueLock lock(mutex_);
  made_ -= elements;
  if (pacer_) pacer_->leave(elements);
  std::vector<Delivery> over = take_unless_full();
  lock.unlock();
  release(std::move(over));
}

void Room::look(const Pacer::Work& work) {
  UniqueLock lock(mutex_);
  if (pacer_) pacer_->look(work);
  std::vector<Delivery> over = take_unless_full();
  lock.unlock();
  release(std::move(over));
}

// Returns all waiting deliveries if there is room again, and otherwise none.
std::vector<Delivery> Room::take_unless_full() {
  return waiting_.empty() || is_full() ? std::vector<Delivery>() : std::exchange(waiting_, {});
}

// Releases the deliveries on the gate's loop, because this thread may not be allowed to run the graph.
// Destroying a held delivery lets its emit() continue.
void Room::release(std::vector<Delivery> over) {
  if (!over.empty()) gate_->loop()->post([over = std::move(over)]() mutable { over.clear(); });
}

}  // namespace penstock::detail
