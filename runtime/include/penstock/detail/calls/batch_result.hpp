// Checks that the user's function in map_batches() returns a std::vector with one result for each element of its batch.
// The type is checked at compile time, and the length after each call. The local node and the step on a worker share
// these checks.
#pragma once

#include <cstddef>
#include <type_traits>
#include <vector>

#include "penstock/detail/invoke.hpp"

namespace penstock::detail {

// `Element` is R if Result is std::vector<R>. Any other Result is a compiler error. Unknown stands for a type after
// such an error, and is accepted everywhere, so that the user sees only one message.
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
