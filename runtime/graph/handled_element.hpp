// With the option show_elements, the dashboard shows the element with which a node has failed. Only some error policies
// keep that element. So the edge notes each element while the node handles it, and does not let the node move from it.
#pragma once

#include <typeinfo>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// The element that a node is handling on this thread, while push() runs.
class HandledElement {
 public:
  // Pushes the element into the inlet, and returns whether find() was called for it.
  static bool push(Upstreams& inlet, void* value, const ElementCalls& calls, Delivery& delivery) {
    HandledElement handled(inlet, value, calls, delivery);
    HandledElement* const outer = current;
    current = &handled;
    calls.push(inlet, value, false, delivery);
    current = outer;
    return handled.has_failed_;
  }

  // Returns the element that an error of this node and delivery is about, or null if it is not known. One delivery may
  // carry several elements in turn, so the origin and the time must match too.
  static const HandledElement* find(const NodeBase& node, const Delivery& delivery) {
    HandledElement* const handled = current;
    if (handled == nullptr || &handled->inlet_->node() != &node || handled->delivery_ != &delivery ||
        handled->origin_ != delivery.origin() || handled->time_ != delivery.event_time())
      return nullptr;
    handled->has_failed_ = true;
    return handled;
  }

  const std::type_info* type() const { return calls_->type; }
  const void* address() const { return value_; }

 private:
  HandledElement(Upstreams& inlet, const void* value, const ElementCalls& calls, const Delivery& delivery)
      : inlet_(&inlet),
        value_(value),
        calls_(&calls),
        delivery_(&delivery),
        time_(delivery.event_time()),
        origin_(delivery.origin()) {}

  static inline constinit thread_local HandledElement* current = nullptr;

  Upstreams* inlet_;
  const void* value_;
  const ElementCalls* calls_;
  const Delivery* delivery_;
  EventNanos time_;
  OriginId origin_;
  bool has_failed_ = false;
};

}  // namespace penstock::detail
