// A node with many keys waits for memory at each element, because its table does not fit into the processor's cache.
// But a source of files has parsed a whole batch before it pushes the first record. So it shows these records to the
// nodes as a *hint*, and they load all their states together. A hint changes no result.
#pragma once

#include <cstddef>

#include "penstock/detail/graph/stamp.hpp"

namespace penstock::detail {

// The elements that will probably come next, as an array of the stream's type. A filter may still drop any of them. So
// a node must not pass them to a function of the user, and must not keep their address.
struct Upcoming {
  // A hint has at most this many elements, so that all their states fit into the fastest cache.
  static constexpr std::size_t kMost = 64;

  template <class T>
  const T& at(std::size_t index) const {
    return static_cast<const T*>(elements)[index];
  }

  const void* elements;
  std::size_t count;
  // An event_time() sets these two if it reads a member. time_of(clock, element) then returns the time of an element,
  // or kUntimed if that is invalid.
  const void* clock = nullptr;
  EventNanos (*time_of)(const void* clock, const void* element) = nullptr;
};

}  // namespace penstock::detail
