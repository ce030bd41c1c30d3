// Back-pressure for an outbox, which keeps the rows of a sink until a snapshot has them. Emits wait while it is full.
#pragma once

#include <cstddef>
#include <vector>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Counts the rows of one outbox, and holds the deliveries that have filled it. A full outbox may need a snapshot, whose
// barrier may be in a queue behind the element that waits. So the room can *let in* further elements, up to a fixed
// bound. Use it on the node's loop.
class OutboxRoom {
 public:
  OutboxRoom(const NodeBase& node, std::size_t limit) : node_(node), limit_(limit) {}

  std::size_t limit() const { return limit_; }
  std::size_t size() const { return size_; }
  bool is_full() const { return size_ >= limit_; }

  // Throws NodeIsFull if too many elements were let in.
  void check() const;
  // Counts a new row. If the outbox is then full, it holds the delivery, unless the element is let in.
  void add(Delivery& delivery);
  // Counts rows for which no emit() waits, such as those from a snapshot.
  void add_loaded(std::size_t rows) { resize(size_ + rows); }
  // Counts rows that this run will not write, because the outbox has stopped after an error. They take no room, but the
  // dashboard shows them as unwritten.
  void add_abandoned(std::size_t rows);
  // Frees the room of these rows, and releases the waiting emits if the outbox is no longer full.
  void remove(std::size_t rows);
  // Releases the emits that wait, and does not make the next `elements` wait.
  void let_in(std::size_t elements);
  void stop_letting_in() { free_ = 0; }
  // Tells the meter of the node how many rows wait.
  void note_rows() const;

 private:
  void resize(std::size_t size);

  const NodeBase& node_;
  const std::size_t limit_;
  std::size_t abandoned_ = 0;
  std::size_t size_ = 0;
  std::size_t free_ = 0;         // so many further elements are let in without waiting
  std::size_t above_limit_ = 0;  // elements that were let in
  std::vector<Delivery> waiting_;
};

}  // namespace penstock::detail
