// Collects elements into batches for a local map_batches(), whose function takes many elements at once. A batch is
// complete when it has options.size elements, when its first element has waited for options.timeout, or when a mark
// other than a watermark comes. If the function throws for a batch of 8, it gets both halves of 4, and so on, so that
// only the bad elements fail. This code needs no element types, so it is compiled only once.
#pragma once

#include <any>
#include <cstddef>
#include <deque>
#include <vector>

#include "penstock/detail/calls/batch_result.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock::detail {

// Throws Error if the options are invalid.
void check_batch_options(const BatchOptions& options);

// A base class of the node of map_batches(). It decides when a batch is complete, and halves a batch that fails until
// it has found the failing elements. The node stores the elements and results, and this class stores their stamps in
// the same order. Batches run one at a time, so results keep the order of the elements.
class Batcher {
 protected:
  Batcher(NodeBase& node, const BatchOptions& options);
  ~Batcher();

  // The node calls this after it has stored another element.
  void entered(Delivery& delivery);
  // The node calls this for each mark, which then waits behind the stored elements.
  void pass_mark(Mark mark, Delivery& delivery);

 private:
  // A complete batch, or a piece of one that has failed.
  struct Part {
    std::size_t elements;
    Retried retried = {};
  };

  // Replaces the oldest elements with their results. If it throws, the elements stay.
  virtual void call_with_oldest(std::size_t elements) = 0;
  // Emits one of the results of the last call_with_oldest().
  virtual void push_result(std::size_t index, Delivery& delivery) = 0;
  // Removes the oldest element, which has failed, and returns it for the error policy.
  virtual std::any take_oldest() = 0;

  // Turns the open batch into a Part, and processes it unless a retry is being awaited.
  void close_batch(Delivery& delivery);
  // Calls the function for one part after the other, until none is left or a retry needs a pause.
  void work(Delivery& delivery);
  void fail_oldest(const std::exception_ptr& error, Delivery* waiting);
  void pause(Duration time, Delivery& delivery);
  void resume();
  // Closes the batch whose timeout has expired, as soon as the previous such batch has been delivered.
  void send_due();

  NodeBase& node_;
  const std::size_t size_;
  const Duration timeout_;
  std::deque<Stamp> stamps_;      // There is one for each stored element.
  std::deque<Part> parts_;        // They cover the oldest elements.
  std::size_t open_ = 0;          // So many elements follow the parts, and form the open batch.
  bool is_working_ = false;       // work() is running.
  std::vector<Delivery> paused_;  // These emits wait for a retry.
  // It keeps each mark until the elements before it have left.
  Backlog backlog_{Backlog::End::kInTurn};
  Loop::Timer timer_;
  bool is_due_ = false;   // The timeout of the open batch has expired.
  OneByOne due_batches_;  // It delivers the batches that the timer has closed, one at a time.
};

}  // namespace penstock::detail
