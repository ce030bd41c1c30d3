// s.frequencies(): counts how often each distinct element has occurred, and emits all counts after each element.
//
//   in   -a-----b---------a---------|
//   out  -{a:1}-{a:1,b:1}-{a:2,b:1}-|
//
// Memory grows with the number of distinct elements. If there are too many, map() them to fewer values first, for
// example to rounded numbers.
//
// Returns: a stream of Frequencies<T>. This is a std::unordered_map<T, std::size_t> if T has std::hash and ==, else a
// std::map, which needs <. The map is not copied for each element, unless a node downstream keeps it.
//
// Errors: none of its own. emit() throws the exceptions of nodes downstream.
//
// Thread safety: without a loop, only one thread at a time may call emit(). In a graph with a loop, any thread except
// the loop's own may call it. emit() blocks until the counts have been delivered.
//
// Example:
//
//   words.frequencies().sink([](const auto& counts) { std::cout << counts.size() << " different words\n"; });
#pragma once

#include <map>
#include <unordered_map>

#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/nodes/accumulate.hpp"

namespace penstock {

template <class T, class K = detail::Owning<T>>
using Frequencies =
    std::conditional_t<detail::Hashable<K>, std::unordered_map<K, std::size_t>, std::map<K, std::size_t>>;

template <class T>
auto Stream<T>::frequencies() const {
  static_assert(detail::Hashable<detail::Owning<T>> || detail::Ordered<detail::Owning<T>>,
                "frequencies() counts elements that have std::hash and ==, or <: map() others to a "
                "std::string or a number");
  return detail::of_kind(accumulate([](Frequencies<T>& counts,
                                       const T& element) { ++counts[detail::owning_result(std::identity(), element)]; },
                                    Frequencies<T>()),
                         "frequencies");
}

}  // namespace penstock
