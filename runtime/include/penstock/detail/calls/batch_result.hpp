// Checks the result of the function of map_batches(), in a local node and on a worker.
#pragma once

#include <cstddef>
#include <type_traits>
#include <vector>

#include "penstock/detail/invoke.hpp"

namespace penstock::detail {

// Finds the type of the elements in such a result, or explains why it has none.
template <class Result>
struct BatchResult {
  static_assert(!std::is_same_v<Result, Result>,
                "map_batches() needs a function that returns a std::vector with one result for each element");
  using Element = Unknown;
};
template <class R>
struct BatchResult<std::vector<R>> {
  using Element = R;
};
template <>
struct BatchResult<Unknown> {
  using Element = Unknown;
};

// Throws Error unless the function has returned one result for each element.
void check_batch_length(std::size_t elements, std::size_t results);

}  // namespace penstock::detail
