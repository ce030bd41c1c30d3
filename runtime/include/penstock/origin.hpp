// origin_of(error): says where the element of an error came from, such as a file and a line.
//
// The sources of files and from_kafka() give each element an origin. It stays with the element and with the values that are made of
// it, also in queues and on workers. A running value, such as that of accumulate(), has the origin of the element that caused it.
// The log, the dashboard and dead_letter_file() show it too. For an element of filenames(), it is only the path.
//
// Returns: an empty origin if it is not known:
// - A node has combined several elements, as batches, joins and windows in event time do. But a result of look_up()
//   keeps the origin of its element.
// - The element has passed a custom node that is not Stateless (own_node.hpp), or was loaded from a snapshot.
// - The error is an outage, or several elements have failed with the same exception object.
// - The node that failed has been destroyed, or 4,096 newer errors have origins. With your own exception types, 64 suffice.
//
// Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <exception>
#include <string>

namespace penstock {

// Where an element came from. Members that do not apply keep their defaults.
struct ElementOrigin {
  // The path with which the source has opened the file.
  std::string file = {};
  // The line where the record begins, counted from 1.
  std::uint64_t line = 0;
  // The number of the record, counted from 1, for Parquet and for text with a custom delimiter.
  std::uint64_t row = 0;
  // The topic of a Kafka message.
  std::string topic = {};
  // Its partition.
  std::int32_t partition = -1;
  // Its offset.
  std::int64_t offset = -1;

  // Whether it is known.
  explicit operator bool() const { return !file.empty() || !topic.empty(); }
  // Returns "orders.csv, line 7", "scan/7.tif", "topic orders, partition 2, offset 41", or an empty text.
  std::string text() const;
};

// Returns the origin of the element that has failed with this error.
ElementOrigin origin_of(const std::exception_ptr& error);

}  // namespace penstock
