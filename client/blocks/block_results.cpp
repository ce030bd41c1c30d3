// Wraps the results of a block of a file in a RemoteElement, so that they can wait in gates and queues like any
// element, and free their slots of the in-flight limit afterwards.
#include "client/blocks/block_results.hpp"

#include "client/run_cells.hpp"

namespace penstock::detail {

RemoteElement BlockResults::admitted(std::shared_ptr<SlotOwner> gate, std::size_t slots, std::size_t bytes, Stamp stamp,
                                     EventNanos watermark) {
  gate_ = std::move(gate);
  slots_ = slots;
  bytes_ = bytes;
  return element({std::move(stamp)}, watermark);
}

RemoteElement BlockResults::queued(const Ticket& output, Deliver deliver) {
  return std::make_shared<BlockResults>(std::move(deliver))->within(output, {output.stamp()});
}

RemoteElement BlockResults::queued(const Ticket& output, std::unique_ptr<BlockValues> values, std::size_t bytes,
                                   Duration each) {
  output.block_results()->gate_->observe(each, bytes / values->left(), values->left());
  const auto results = std::make_shared<BlockResults>();
  results->values_ = std::move(values);
  return results->within(output, {output.stamp()});
}

RemoteElement BlockResults::run_of(const Ticket& output, std::vector<std::string_view> values,
                                   std::vector<Stamp> stamps, CellPtr owner, Duration each) {
  return std::make_shared<BlockResults>()->within(output, std::move(stamps),
                                                  outcome_of(std::move(values), std::move(owner), each));
}

RemoteElement BlockResults::within(const Ticket& output, std::vector<Stamp> stamps, Outcome outcome) {
  gate_ = output.block_results()->gate_;
  output_ = output;
  return element(std::move(stamps), output.origin().watermark, std::move(outcome));
}

RemoteElement BlockResults::element(std::vector<Stamp> stamps, EventNanos watermark, Outcome outcome) {
  std::vector<Ticket::Element> all;
  all.reserve(stamps.size());
  for (Stamp& stamp : stamps) all.push_back({.stamp = std::move(stamp), .origin = {.watermark = watermark}});
  return {Ticket(shared_from_this(), std::move(all)), {}, std::make_shared<Cell>(std::move(outcome)), nullptr};
}

// Runs when the last ticket of these results is gone. If the slots belong to the ticket `output_`, releasing that
// ticket is enough. Otherwise these results have slots of their own, which return to the gate.
void BlockResults::leave() {
  if (output_.block_results() != nullptr) {
    output_ = {};
  } else {
    gate_->free_slots(slots_, bytes_);
    gate_->leave();
  }
}

// Only the outcome of a run of single values says what one element costs.
void BlockResults::observe(Duration run, std::size_t result_bytes, std::size_t elements) {
  if (!deliver_ && !values_) gate_->observe(run, result_bytes, elements);
}

}  // namespace penstock::detail
