// Prevents a deadlock when results flow back into scatter(). The *outcome* of an element is its result or its error,
// and the element keeps its slot in the in-flight limit while that outcome is delivered. If a function that handles the
// outcome emits into the same scatter(), the new element must not wait for a slot: it could wait for the one that its
// own caller has.
//
// So a thread notes here which outcome it is delivering. The gate of scatter() and SequenceTracker look at that note
// before they make an emit() wait.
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
