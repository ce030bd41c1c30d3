// The tokens of the elements in a batch. It uses no memory while no element has one, which is the usual case.
#pragma once

#include <vector>

#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/owned.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

class BatchTokens {
 public:
  BatchTokens();
  BatchTokens(BatchTokens&&) noexcept;
  ~BatchTokens();

  void add(const Token& token, EventNanos time) {
    if (token || time != kUntimed) append(token, time);
  }
  void add(const Delivery& delivery) { add(delivery.token(), delivery.event_time()); }
  // Makes the delivery of a probe wait until take().
  void hold(Delivery& probe);
  // Removes all tokens. The result holds them, and has the latest time.
  Stamp take();
  // Returns the watermark that may pass the batch without making it late.
  EventNanos limit(EventNanos watermark) const;
  // Only the time.
  void saves(SavedState& saved);

 private:
  struct Parts;
  void append(const Token& token, EventNanos time);

  Owned<Parts> parts_;
};

// Throws Error if a loaded batch is complete already, because the next element would make it longer than n.
void check_restored_batch(std::size_t elements, std::size_t n);

}  // namespace penstock::detail
