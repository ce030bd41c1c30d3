// Stream<T>: a handle to a node that emits elements of type T.
//
// emit() pushes an element through the graph, depth first, to every downstream node in the order of connecting. It
// returns when the element has left the last sink, or when a node that decouples (buffer, delay, scatter, ...) has
// accepted it. So emit() blocks while a node downstream is busy. This is back-pressure.
//
// Handles are cheap to copy. A graph lives as long as a handle to any of its nodes, or a started source in it. If a
// function of the graph captures such a handle, the graph is never freed. destroy() removes a single node earlier.
// The destructor of the last handle waits for the functions of the graph that are running. So after stop() and drain(),
// no function outlives that handle. If the graph has a scatter(), that destructor drains it first, and so does exit(0).
//
// connect(), disconnect() and destroy() can change the graph while elements pass through it.
//
// This header includes every node. Sources are in sources/<name>.hpp. For scatter(), include distributed_stream.hpp.
//
// Errors: if a function throws, the ErrorPolicy of its node decides what happens (failure.hpp). By default, emit()
// rethrows the exception. Connecting nodes that have two different loops throws LoopError. Most calls on a destroyed
// node throw DestroyedError.
//
// Thread safety:
//
// - Without a loop, emit() runs all functions on the calling thread and allocates no memory. Only one thread may emit
//   at a time. Call destroy() on the thread that emits.
// - A graph needs a loop (loop.hpp) if it uses time, awaitable functions or a {.loop = ...} option. All functions then
//   run on the loop's thread, one at a time. Any other thread may call emit().
// - connect() and disconnect() may be called from any thread, and from inside any function of the graph. With a loop,
//   so may destroy().
//
// Example:
//
//   penstock::Stream<int> source;
//   source.map([](int x) { return x + 1; }).sink([](int x) { std::cout << x << '\n'; });
//   source.emit(1);                                   // prints 2 before it returns
#pragma once

// This comes first, because it checks the settings of the build.
#include "penstock/detail/asio.hpp"

#include "penstock/detail/stream_class.hpp"
#include "penstock/nodes/accumulate.hpp"
#include "penstock/nodes/buffer.hpp"
#include "penstock/nodes/collect.hpp"
#include "penstock/nodes/combine_latest.hpp"
#include "penstock/nodes/concat.hpp"
#include "penstock/nodes/debounce.hpp"
#include "penstock/nodes/delay.hpp"
#include "penstock/nodes/exchange.hpp"
#include "penstock/nodes/filter.hpp"
#include "penstock/nodes/flatten.hpp"
#include "penstock/nodes/frequencies.hpp"
#include "penstock/nodes/keyed_accumulate.hpp"
#include "penstock/nodes/keyed_process.hpp"
#include "penstock/nodes/latest.hpp"
#include "penstock/nodes/look_up.hpp"
#include "penstock/nodes/map.hpp"
#include "penstock/nodes/map_async.hpp"
#include "penstock/nodes/map_batches.hpp"
#include "penstock/nodes/map_blocking.hpp"
#include "penstock/nodes/partition.hpp"
#include "penstock/nodes/partition_unique.hpp"
#include "penstock/nodes/pluck.hpp"
#include "penstock/nodes/rate_limit.hpp"
#include "penstock/nodes/remove.hpp"
#include "penstock/nodes/scan.hpp"
#include "penstock/nodes/sink.hpp"
#include "penstock/nodes/sink_to_textfile.hpp"
#include "penstock/nodes/sink_to_vector.hpp"
#include "penstock/nodes/slice.hpp"
#include "penstock/nodes/sliding_window.hpp"
#include "penstock/nodes/starmap.hpp"
#include "penstock/nodes/take_until.hpp"
#include "penstock/nodes/throttle.hpp"
#include "penstock/nodes/timed_window.hpp"
#include "penstock/nodes/timed_window_unique.hpp"
#include "penstock/nodes/union_with.hpp"
#include "penstock/nodes/unique.hpp"
#include "penstock/nodes/window.hpp"
#include "penstock/nodes/zip.hpp"
#include "penstock/nodes/zip_latest.hpp"
#include "penstock/totals.hpp"
