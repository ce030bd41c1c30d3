// Counts the keys of a node for show_elements: see NodeBase::show_key(). It uses their encoding for snapshots, which a program
// compiles anyway.
#pragma once

#include <cstdint>

#include "penstock/detail/state/stored_type.hpp"

namespace penstock::detail {

class ElementSamples;

// Null unless the node shows its elements. Thread-safe.
ElementSamples* samples_of(const NodeBase& node);

void count_key(ElementSamples& samples, const void* key, const StoredType& type, std::uint64_t elements) noexcept;
template <class K>
void count_key(ElementSamples& samples, const K& key, std::uint64_t elements = 1) {
  detail::count_key(samples, __builtin_addressof(key), stored_type<K>(), elements);
}

}  // namespace penstock::detail
