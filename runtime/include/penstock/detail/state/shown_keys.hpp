// Counts the keys of a node for show_elements, on behalf of NodeBase::show_key(). It uses their encoding for snapshots,
// which a program compiles anyway.
#pragma once

#include <cstdint>

#include "penstock/detail/graph/observers.hpp"
#include "penstock/detail/state/stored_type.hpp"

namespace penstock::detail {

template <class K>
void count_key(ElementObserver& samples, const K& key, std::uint64_t elements = 1) {
  samples.count_key(__builtin_addressof(key), stored_type<K>(), elements);
}

}  // namespace penstock::detail
