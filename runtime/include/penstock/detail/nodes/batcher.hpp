// The part of a local map_batches() that does not depend on the element types.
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

// Decides when a batch is complete, and splits batches that fail. The node stores the elements and results.
class Batcher {
 protected:
  Batcher(NodeBase& node, const BatchOptions& options);
  ~Batcher();

  // The node has stored another element.
  void entered(Delivery& delivery);
  void pass_mark(Mark mark, Delivery& delivery);

 private:
  struct Part {
    std::size_t elements;
    Retried retried = {};
  };

  // Replaces the oldest elements with their results. If it throws, the elements stay.
  virtual void call_with_oldest(std::size_t elements) = 0;
  virtual void push_result(std::size_t index, Delivery& delivery) = 0;
  virtual std::any take_oldest() = 0;

  void close_batch(Delivery& delivery);
  void work(Delivery& delivery);
  void fail_oldest(const std::exception_ptr& error, Delivery* waiting);
  void pause(Duration time, Delivery& delivery);
  void resume();
  void send_due();

  NodeBase& node_;
  const std::size_t size_;
  const Duration timeout_;
  std::deque<Stamp> stamps_;  // one for each stored element
  std::deque<Part> parts_;    // of the complete batches
  std::size_t open_ = 0;      // the elements after them
  bool is_working_ = false;
  std::vector<Delivery> paused_;  // the emits that wait for a retry
  Backlog backlog_{Backlog::End::kInTurn};
  Loop::Timer timer_;
  bool is_due_ = false;
  OneByOne due_batches_;
};

}  // namespace penstock::detail
