// Limits the elements that nodes make between scatter() and gather(). The in-flight limit of the scatter() alone would
// not bound them, because one element may have any number of results. For example, flatten() may turn each element into
// a thousand. Such a node owns a Room, which gives slots to the new elements, and makes the node's input wait while too
// many of them are in flight.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "client/streams/pacer.hpp"
#include "client/streams/scatter_gate.hpp"

namespace penstock::detail {

// Back-pressure for a node that makes several elements of one, or one element of those of several scatters. While more
// of its results are in flight than the limit allows, deliveries to the node wait. They cannot wait in the gate itself:
// the elements that hold its slots may be the ones that wait. Thread-safe.
class Room final : public SlotOwner, public std::enable_shared_from_this<Room> {
 public:
  static std::shared_ptr<Room> create(std::shared_ptr<ScatterGate> gate) {
    return std::shared_ptr<Room>(new Room(std::move(gate)));
  }

  // Gives slots to new elements, even if the limit is reached. See ScatterGate::admit().
  Ticket admit(std::vector<Ticket::Element> elements);
  Ticket admit(Stamp stamp, Origin origin = {}) {
    return admit({Ticket::Element{std::move(stamp), std::move(origin)}});
  }
  // Makes the delivery of the current element wait if too many results are in flight.
  void wait(Delivery& delivery);

 private:
  explicit Room(std::shared_ptr<ScatterGate> gate) : gate_(std::move(gate)) {}
  void free_slots(std::size_t elements, std::size_t bytes) override;
  void leave() override { gate_->leave(); }
  void observe(Duration run, std::size_t result_bytes, std::size_t elements) override {
    gate_->observe(run, result_bytes, elements);
  }
  bool is_full() PENSTOCK_REQUIRES(mutex_);
  std::vector<Delivery> take_unless_full() PENSTOCK_REQUIRES(mutex_);
  void release(std::vector<Delivery> over);
  void look(const Pacer::Work& work);

  const std::shared_ptr<ScatterGate> gate_;
  Mutex mutex_;
  std::size_t made_ PENSTOCK_GUARDED_BY(mutex_) = 0;  // results in flight
  std::vector<Delivery> waiting_ PENSTOCK_GUARDED_BY(mutex_);
  // Only a persisted graph has a pacer. It is not that of the gate, because one result may need much more time than one
  // element.
  std::optional<Pacer> pacer_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail
