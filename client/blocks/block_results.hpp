// The results of a block must stay in order with the other elements of their stream, and count in its in-flight limit.
// But the gate of scatter() and the queue of gather() take only RemoteElements. So BlockResults wraps the results, the
// *output* (block_output.hpp), in a RemoteElement. The steps in client/streams/steps/ and pipeline.cpp use it.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "client/blocks/block_values.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/remote_element.hpp"

namespace penstock::detail {

// Lets the results of a block travel as a RemoteElement. It either has slots of a gate, which it frees when its last
// ticket is gone, or it keeps the ticket of the output that has these slots.
class BlockResults final : public SlotOwner, public std::enable_shared_from_this<BlockResults> {
 public:
  // A gate or a queue calls this function when it is the turn of a BlockOutput, instead of passing an element on.
  using Deliver = absl::AnyInvocable<void(const Ticket&, Delivery&)>;

  explicit BlockResults(Deliver deliver = nullptr) : deliver_(std::move(deliver)) {}

  // Returns the element that stands for the output after a gate. Call it once, when the gate has given the output its
  // slots. The ticket keeps the stamp, which has the token of the output.
  RemoteElement admitted(std::shared_ptr<SlotOwner> gate, std::size_t slots, std::size_t bytes, Stamp stamp,
                         EventNanos watermark);
  // Returns an element that stands for the output in a queue. `output` is the ticket that has the output's slots, and
  // the element keeps these slots.
  static RemoteElement queued(const Ticket& output, Deliver deliver);
  // Returns an element that stands for these values in the queue of a gather(). Each has taken the time `each`.
  static RemoteElement queued(const Ticket& output, std::unique_ptr<BlockValues> values, std::size_t bytes,
                              Duration each);
  // Returns an ordinary run of the values that a worker has sent back, which also keeps the slots of `output`. `owner`
  // keeps the values alive, and each value has taken the time `each`.
  static RemoteElement run_of(const Ticket& output, std::vector<std::string_view> values, std::vector<Stamp> stamps,
                              CellPtr owner, Duration each);

  void deliver(const Ticket& ticket, Delivery& delivery) {
    const WithStamp own(delivery, ticket.stamp());
    deliver_(ticket, delivery);
  }

  void free_slots(std::size_t /*elements*/, std::size_t /*bytes*/) override {}
  void leave() override;
  void observe(Duration run, std::size_t result_bytes, std::size_t elements) override;
  BlockResults* block_results() override { return deliver_ ? this : nullptr; }
  BlockValues* block_values() override { return values_.get(); }

 private:
  // Makes an element that keeps the ticket `output` instead of having slots of its own.
  RemoteElement within(const Ticket& output, std::vector<Stamp> stamps, Outcome outcome = {});
  RemoteElement element(std::vector<Stamp> stamps, EventNanos watermark, Outcome outcome = {});

  Deliver deliver_;
  std::unique_ptr<BlockValues> values_;
  std::shared_ptr<SlotOwner> gate_;
  Ticket output_;  // This ticket is empty if the results have slots of their own.
  std::size_t slots_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace penstock::detail
