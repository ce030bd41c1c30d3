// Helpers for both blocking and asynchronous calls of a stream.
#pragma once

#include <exception>
#include <utility>

#include "penstock/detail/stream_class.hpp"
#include "runtime/graph/write_burst.hpp"

namespace penstock::detail {

// Calls action(life, delivery). The emit() throws what the action throws.
template <class Action>
void run_action(Action& action, const NodeLife& life, Delivery& delivery) {
  try {
    action(life, delivery);
  } catch (...) {
    delivery.fail(std::current_exception());
  }
}

// Calls delivery.finish(done). If the loop ends first, `done` is destroyed, because it may hold the graph or block a
// thread.
template <class Function>
void finish_while_lasts(Loop* loop, Delivery delivery, Function done) {
  if (loop == nullptr || delivery.immediate()) return std::move(delivery).finish(std::move(done));
  // A join may release the element within the burst of its other source.
  std::move(delivery).finish(loop->while_lasts([done = std::move(done)](std::exception_ptr error) mutable {
    std::exception_ptr unwritten = WriteBurst::write_all();
    done(error ? std::move(error) : std::move(unwritten));
  }));
}

}  // namespace penstock::detail
