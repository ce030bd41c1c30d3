// Lets a test drop a distributed stream with its elements in flight, which its last handle would wait for otherwise.
#pragma once

#include <penstock/stream.hpp>

namespace penstock {

inline void destroy_sinks(const NodeHandle& handle) {
  for (const detail::NodePtr& node : handle.life()->graph()->nodes()) {
    if (node->as_outlet() == nullptr) detail::destroy(*node);
  }
}

}  // namespace penstock
