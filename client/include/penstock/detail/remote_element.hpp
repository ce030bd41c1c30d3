// The elements of a distributed stream: a value, wherever it is, and the functions that still have to run on it.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "penstock/detail/cell.hpp"
#include "penstock/detail/codec/payload.hpp"
#include "penstock/detail/graph/node_life.hpp"
#include "penstock/detail/graph/passing.hpp"
#include "penstock/detail/state/stored_type.hpp"
#include "penstock/detail/task_port.hpp"
#include "penstock/detail/ticket.hpp"

namespace penstock::detail {

// Maps do not submit tasks: they add a stage to `plan`. The node that needs the result calls settle_later(). So
// consecutive maps become one task, and branches become tasks with a common input.
//
// If the ticket has several elements, this object stands for a run of them. Their values are in the cell.
struct RemoteElement {
  Ticket ticket;  // empty while it waits in a window or a join
  Payload bytes;  // the encoded value, when there is no cell
  CellPtr cell;   // where the value is or will be
  PlanPtr plan;   // stages that still have to run; null if there are none
  // The value as it has left scatter(). It is kept only for snapshots that may overtake the element.
  CellPtr input = nullptr;
  // The gather() whose policy wait_out() applies to `plan`. It is usually null.
  Shared<NodeLife> waits_for = {};
};

// Not retriable here, because the value is elsewhere. TaskOptions::retries runs tasks again.
template <>
inline constexpr bool kRetriable<RemoteElement> = false;
template <>
inline constexpr bool kIsEncodedElement<RemoteElement> = true;

// Submits the element's plan, if it has one. The cell settles with the element's value or error. Only the ticket stays in
// `element`.
CellPtr settle_later(const PortPtr& port, RemoteElement& element, Want want);

// Whether a filter has dropped the element. No value has an empty encoding, so an empty one means this.
inline bool is_dropped(const Outcome& outcome) {
  return !outcome.error && !outcome.many && outcome.kept.empty() && outcome.bytes().empty();
}

}  // namespace penstock::detail
