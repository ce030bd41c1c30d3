// The options of nodes. Pass them in braces: s.timed_window(10s, {.emit_empty = false}).
//
// All nodes of a graph share one event loop. If options.loop is not set, a node uses the graph's loop or, if it has
// none, default_loop().
#pragma once

#include <cstddef>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "penstock/loop.hpp"
#include "penstock/size.hpp"

namespace penstock {

// The options of buffer(), debounce(), latest(), rate_limit() and throttle().
struct TimeOptions {
  // The event loop of the graph.
  LoopRef loop = {};
};

// The options of delay().
struct DelayOptions {
  // The event loop of the graph.
  LoopRef loop = {};
  // emit() blocks while the node holds this number of elements. At least 1.
  Size limit = 65'536;
};

// The options of timed_window() and timed_window_unique().
struct TimedWindowOptions {
  // The event loop of the graph.
  LoopRef loop = {};
  // Also emits an empty vector if no element has arrived. If false, an idle node has no timer.
  bool emit_empty = true;
  // Windows end at multiples of the interval on the wall clock. If false, they are counted from the creation of the
  // node.
  bool align = true;
  // Emits a window early when it has this number of elements. At least 1. By default a window is unlimited.
  std::optional<Size> limit = {};
};

// The options of partition().
struct PartitionOptions {
  // Emits an incomplete vector when its first element has waited this long. By default it waits indefinitely.
  std::optional<Interval> timeout = {};
  // The event loop of the graph. It is used only with a timeout.
  LoopRef loop = {};
  // With a key: the number of keys that may have an incomplete vector. If there is one more, the oldest vector is
  // emitted early. At least 1. By default it is unlimited.
  std::optional<Size> max_keys = {};
};

// The options of map_batches().
struct BatchOptions {
  // The largest number of elements in a batch. At least 1.
  Size size = 32;
  // The longest time that an element waits for others.
  Interval timeout = std::chrono::milliseconds{100};
};

// Which of several elements with the same key a window keeps.
enum class Keep {
  kFirst,  // drops the later ones
  kLast,   // drops the earlier one and appends the later one
};

// The options of unique().
struct UniqueOptions {
  // The number of keys to remember. If there is one more, the least recently used key is forgotten. By default all keys
  // are remembered, and memory grows with every new one.
  std::optional<Size> maxsize = {};
};

// The options of sink_to_textfile().
struct TextFileOptions {
  // Removes the previous content of the file.
  bool truncate = false;
  // The text after each element.
  std::string end_of_line = "\n";
  // Collects lines until they are larger than this number of bytes. 0 writes each line at once.
  Size buffer_bytes = 0;
  // Adds to the output of earlier runs, even if the job reads its input from the start. Default: false, which refuses
  // such a job with WrongResult.
  bool append = false;
};

// The options of by().
struct TotalOptions {
  // The number of keys that the node can store. Default: 10 million.
  Size max_keys = 10'000'000;
};

// The options of table().
struct TableOptions {
  // The number of rows that the table can store. Default: 10 million.
  Size max_rows = 10'000'000;
};

// The options of zip() and zip_latest().
struct ZipOptions {
  // The number of elements that one stream may be ahead of the others before emit() blocks. At least 1.
  Size maxsize = 10;
};

// The options of combine_latest().
struct CombineLatestOptions {
  // The streams whose elements cause an output, counted from 0. Empty means all.
  std::vector<std::size_t> emit_on = {};
};

// The options of look_up().
struct LookUpOptions {
  // The number of keys that the table can have. At least 1.
  Size max_rows = 10'000'000;
  // The number of elements that can wait until the table is loaded. At least 1.
  Size max_waiting = 10'000'000;
  // If false, elements do not wait until the table is loaded, and do not fail if its source has failed.
  bool wait_for_table = true;
  // If true, a row stays in the table although its source no longer has it. Tombstones still delete rows.
  bool keep_missing_rows = false;
};

// The options of window(interval).
struct WindowOptions {
  // The event loop of the graph.
  LoopRef loop = {};
  // The largest number of elements in a window. If there are more, the oldest leave early. By default none leaves
  // early, and an element fails if its window has 1,000,000.
  std::optional<Size> limit = {};
};

// The options of keyed_accumulate() and window(...).by().
struct KeyOptions {
  // The number of keys to remember. If there is one more, the least recently used key is evicted with its state. By
  // default all keys are remembered.
  Size max_keys = std::numeric_limits<std::size_t>::max();
};

}  // namespace penstock
