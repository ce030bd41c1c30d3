// Keeps rows from being lost when a program destroys or replaces a file sink while it runs. Workers may have encoded
// rows for that sink already, for example as CSV text, and these may still wait in a queue. No other sink can use those
// bytes. So their owner, a BlockOutput (client/blocks/block_output.hpp), registers here, and gives the sink its rows
// before the sink is taken apart.
#pragma once

#include <memory>

#include "penstock/detail/graph/node_life.hpp"

namespace penstock::detail {

// The interface of an object that has encoded rows which have not reached their sink yet.
class RowsInFlight {
 public:
  virtual ~RowsInFlight() = default;

  // Gives the sink its rows now. It is called on the loop of a sink that is being destroyed, before the sink's
  // dismantle(). Several objects are called in the order in which they have registered.
  virtual void before_dismantle(const NodeBase& sink) const = 0;
};

// Registers rows for the sink. The caller must check that the sink has not been destroyed, and must not release
// shape_mutex() between that check and this call.
void note_rows_in_flight(const NodeLife& sink, std::weak_ptr<const RowsInFlight> rows) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
