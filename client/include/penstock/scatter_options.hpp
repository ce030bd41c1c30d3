// ScatterOptions and GatherOptions: how many elements of a distributed stream are in flight, and in which order
// gather() delivers their results.
//
// An element is in flight from scatter() until gather() has delivered its result or error. emit() blocks while
// a limit is reached. A limit that was reached opens again when a quarter of it is free.
//
// Parameters:
// - max_in_flight: the number of elements in flight. Default: 0, which adapts it to the cluster and to how long tasks
//   run, between 16 and 16,384.
// - max_in_flight_bytes: the size of the encoded elements in flight. It also limits the expected size of their results.
//   An element that is larger passes alone. Default: 256 MiB.
// - order: Order::kArrival delivers results in the order in which the elements entered scatter(). Order::kCompletion
//   delivers each result as soon as it is there. Order::kKey keeps the order only among elements with equal keys, as
//   given to scatter_by(key). With persist(), later results wait for a slow task that a snapshot cannot save. Default:
//   Order::kArrival.
//
// Errors: scatter() throws Error if max_in_flight is negative or max_in_flight_bytes is less than 1.
//
// Example:
//
//   source.scatter({.max_in_flight = 100}).map(heavy).gather({.order = penstock::Order::kCompletion}).sink(print);
#pragma once

#include <cstddef>
#include <optional>

#include "penstock/size.hpp"

namespace penstock {

// The order in which gather() delivers results.
enum class Order {
  kArrival,     // the order in which the elements entered scatter()
  kKey,         // the same among elements with equal keys, as given to scatter_by(key)
  kCompletion,  // the order in which tasks finish
};

// Options of gather().
struct GatherOptions {
  Order order = Order::kArrival;
};

// Options of scatter() and scatter_by().
struct ScatterOptions {
  Size max_in_flight = 0;                             // elements; 0 adapts to the cluster and the tasks
  Size max_in_flight_bytes = std::size_t{256} << 20;  // of encoded elements
};

}  // namespace penstock
