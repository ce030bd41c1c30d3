// The elements of a distributed stream: a value, wherever it is, and the functions that still have to run on it.
#pragma once

#include <any>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "penstock/detail/cell.hpp"
#include "penstock/detail/codec/payload.hpp"
#include "penstock/detail/graph/passing.hpp"
#include "penstock/detail/graph/stamp.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::detail {

// An element's slot in the in-flight limit of its scatter(). Everything that was made of the element refers to it; the
// last reference frees the slot.
class Ticket;
using TicketPtr = std::shared_ptr<Ticket>;

// Maps do not submit tasks: they add a stage to `plan`. The node that needs the result calls settle_later(). So
// consecutive maps become one task, and branches become tasks with a common input.
struct RemoteElement {
  TicketPtr ticket;  // null while it waits in a window or a join
  Payload bytes;     // the encoded value, when there is no cell
  CellPtr cell;      // where the value is or will be
  PlanPtr plan;      // stages that still have to run; null if there are none
};

// Not retriable here, because the value is elsewhere. TaskOptions::retries runs tasks again.
template <>
inline constexpr bool kRetriable<RemoteElement> = false;

// Submits the element's plan, if it has one. The cell settles with the element's value or error.
CellPtr settle_later(const PortPtr& port, RemoteElement element, Want want);

// Whether a filter has dropped the element. No value has an empty encoding, so an empty one means this.
inline bool is_dropped(const Outcome& outcome) {
  return !outcome.error && outcome.kept.empty() && outcome.bytes().empty();
}

// The stamp of the element that entered scatter().
const Stamp& stamp_of(const TicketPtr& ticket);

// The data of a ticket about the element that entered scatter().
struct Origin {
  std::uint64_t key = 0;                         // a hash of the key given to scatter_by(); 0 without one
  std::shared_ptr<const std::any> element = {};  // only if a dead-letter stream after gather() needs it
};
const Origin& origin_of(const TicketPtr& ticket);

// Tells the gate how long the element's task ran and how large its result is, so that it can adapt its limit.
// After an outage, it marks the token, because a node may drop the failed element before it reaches gather().
void observe(const TicketPtr& ticket, const Outcome& outcome);

}  // namespace penstock::detail
