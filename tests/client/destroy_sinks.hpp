// Lets a test drop a distributed stream with its elements in flight, which its last handle would wait for otherwise.
#pragma once

#include <penstock/stream.hpp>

namespace penstock {

template <class T>
void destroy_sinks(const Stream<T>& handle) {
  for (const detail::NodePtr& node : handle.pin()->graph()->nodes()) {
    if (node->as_outlet() == nullptr) detail::destroy(*node);
  }
}

}  // namespace penstock
