// Tells a scatter() whether an element is a result of an earlier one, or was emitted by a function that handles such a
// result. The *outcome* of an element is its result or its error.
#pragma once

#include <utility>

#include "penstock/detail/export.hpp"
#include "penstock/detail/graph/delivery.hpp"

namespace penstock::detail {

// Marks the scope in which this thread delivers an element's outcome into the local stream with this delivery. Scopes
// may nest.
class OutcomeDelivery {
 public:
  explicit OutcomeDelivery(const Delivery& delivery) : before_(std::exchange(current, &delivery)) {}
  ~OutcomeDelivery() { current = before_; }
  OutcomeDelivery(const OutcomeDelivery&) = delete;
  OutcomeDelivery& operator=(const OutcomeDelivery&) = delete;
  // Returns the delivery of this thread's innermost scope, or null if there is none.
  static const Delivery* in_progress() { return current; }

 private:
  PENSTOCK_EXPORT static constinit thread_local const Delivery* current;
  const Delivery* const before_;
};

}  // namespace penstock::detail
