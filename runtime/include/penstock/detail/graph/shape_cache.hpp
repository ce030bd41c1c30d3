// Spares a node a search of the graph for each element. A question such as "does a later node store my results?"
// depends only on the *shape* of the graph, which is its nodes and edges. But a graph may change while it runs. So
// these classes remember an answer until an edge is added or removed.
//
// The version of the shape is one number for the whole process, so a change in any graph makes all answers stale. That
// costs only a new search, and graphs rarely change after their first element.
#pragma once

#include <cstdint>
#include <utility>

#include "penstock/detail/graph/graph.hpp"

namespace penstock::detail {

// Notices changes of edges. A new watch has seen no shape yet, so it reports a change. It is not thread-safe.
class ShapeWatch {
 public:
  // Returns a watch that has seen the present shape.
  static ShapeWatch from_now() {
    ShapeWatch watch;
    watch.take_change();
    return watch;
  }

  bool has_changed() const { return seen_ != shape_version(); }
  // Returns has_changed(), and accepts the present shape. Call it before the search, so that no change is missed.
  bool take_change() {
    const std::uint64_t version = shape_version();
    return std::exchange(seen_, version) != version;
  }

 private:
  std::uint64_t seen_ = ~std::uint64_t{0};
};

// Keeps the answer to one question about a graph, for code that asks it for each element. It is not thread-safe.
template <class Answer>
class ShapeCache {
 public:
  // Calls find() only if an edge has changed since the last call.
  template <class Find>
  const Answer& get(const Find& find) {
    if (shape_.take_change()) answer_ = find();
    return answer_;
  }

 private:
  ShapeWatch shape_;
  Answer answer_{};
};

}  // namespace penstock::detail
