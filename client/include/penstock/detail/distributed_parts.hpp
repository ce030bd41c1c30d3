// Types that the members of DistributedStream need.
#pragma once

#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/invoke.hpp"
#include "penstock/nodes/options.hpp"
#include "penstock/stream.hpp"

namespace penstock {

namespace detail {

// Also takes the handles that derive from a stream, such as the result of accumulate().
template <class U>
const DistributedStream<U>& as_distributed(const DistributedStream<U>& stream) {
  return stream;
}
template <class Part>
inline constexpr bool kDistributed = requires(const Part& part) { detail::as_distributed(part); };

// The types in the tuples of a join: the element type of a stream, or the type of a constant. Options add none.
template <class Part>
struct JoinedPart {
  static_assert(!std::is_base_of_v<NodeHandle, Part>,
                "a distributed stream can only be joined with distributed streams: scatter() the local one first");
  using Type = std::tuple<Stored<Part>>;
};
template <class Part>
  requires kDistributed<Part>
struct JoinedPart<Part> {
  using Type = std::tuple<typename Part::Element>;
};
template <>
struct JoinedPart<ZipOptions> {
  using Type = std::tuple<>;
};
template <>
struct JoinedPart<CombineLatestOptions> {
  using Type = std::tuple<>;
};

template <class... Part>
using JoinedParts = decltype(std::tuple_cat(std::declval<typename JoinedPart<Part>::Type>()...));

template <class...>
inline constexpr bool kNever = false;

// The function of frequencies().
struct CountElement {
  template <class Counts, class T>
    requires(!std::is_const_v<Counts>)
  void operator()(Counts& counts, const T& element) const {
    ++counts[element];
  }
};

}  // namespace detail

}  // namespace penstock
