// With the option show_elements, the dashboard shows which keys of a node are the most frequent. A node with keys
// overrides NodeBase::show_key(), and calls count_key() there. The observer does not know the type of the key, so it
// gets the functions that encode the key for snapshots. A program compiles these anyway.
#pragma once

#include <cstdint>

#include "penstock/detail/graph/observers.hpp"
#include "penstock/detail/state/stored_type.hpp"

namespace penstock::detail {

template <class K>
void count_key(ElementObserver& samples, const K& key, std::uint64_t elements = 1) {
  samples.count_key(__builtin_addressof(key), stored_key_type<K>(), elements);
}

}  // namespace penstock::detail
