// Decides when the output of a table emits the keys that have changed. The changes between two such moments are a *burst*.
#pragma once

#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "penstock/detail/changes/row_event.hpp"

namespace penstock::detail {

// With persist(), each snapshot ends a burst. Without it, a burst ends when its changes pause, or has lasted for a second. No
// burst ends while the nodes downstream are busy with the last one, so a slow sink gets fewer results and never pauses a
// source. Use it on the node's loop.
class Burst {
 public:
  // emit_all(delivery) must emit the results of all changes so far.
  Burst(NodeBase& node, Rebuilds rebuilds, absl::AnyInvocable<void(Delivery&)> emit_all);

  // The node has got a change. drain() waits until the burst has ended.
  void note_change() {
    if (changes_++ == 0) begin();
  }
  // Whether the changes only repeat the rows of a snapshot.
  bool is_rebuild() const;

  // Ends the burst, unless it is a rebuild or the nodes downstream are busy. Returns whether it has.
  bool end_if_possible();
  // Calls send(delivery) for the first part of the burst, which then goes on. It does nothing if the nodes downstream are busy.
  void emit_part(absl::FunctionRef<void(Delivery&)> send);
  // While this is true, only drain() and the end of the stream can end the burst early.
  void set_awaits_snapshot(bool awaits) { awaits_snapshot_ = awaits; }
  // Calls send() with a part of the delivery. Calls then(has_failed) on the loop when the nodes downstream have finished that part.
  void observe(Delivery& delivery, absl::FunctionRef<void(Delivery&)> send, absl::AnyInvocable<void(bool)> then);

  // Call it before the node passes the end on.
  void at_end(Delivery& delivery);
  // Drops the changes of a node that is destroyed.
  void abandon() { flight_ = {}; }

 private:
  void begin();
  void look_later();
  void look();
  void forget_changes();

  NodeBase& node_;
  const Rebuilds rebuilds_;
  absl::AnyInvocable<void(Delivery&)> emit_all_;
  std::uint64_t changes_ = 0;
  std::uint64_t changes_at_last_look_ = 0;
  TimePoint begun_{};
  Loop::Timer timer_;
  Flight flight_;
  bool is_busy_ = false;
  bool awaits_snapshot_ = false;
};

}  // namespace penstock::detail
