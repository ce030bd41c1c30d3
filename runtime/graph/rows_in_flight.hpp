// Rows that workers have encoded suit only one sink. So that sink gets a last chance to take them when it is destroyed.
#pragma once

#include <memory>

#include "penstock/detail/graph/node_life.hpp"

namespace penstock::detail {

// The interface of an object that has such rows in flight for a sink.
class RowsInFlight {
 public:
  virtual ~RowsInFlight() = default;

  // Called on the loop of the destroyed sink, in the order of note_rows_in_flight().
  virtual void before_dismantle(const NodeBase& sink) const = 0;
};

// Registers rows for the sink. Check under the same lock that the sink has not been destroyed.
void note_rows_in_flight(const NodeLife& sink, std::weak_ptr<const RowsInFlight> rows) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
