// If the nodes after gather() need each element, a worker returns the encoded values of its block. A run would give
// each of them a ticket and a sequence number, which costs the client more than parsing them would. So the values
// wait in gather() as one element, and gather() reads them from the worker's bytes when their turn has come.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "client/blocks/block_plan.hpp"
#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/graph/upcoming.hpp"

namespace penstock::detail {

class BlockOutput;

// Reads the values of one section of a BlockOutput in batches. It keeps that output alive, and is not thread-safe.
class BlockValues {
 public:
  // A value of the current batch.
  struct Taken {
    std::size_t index;
    std::string_view bytes;
    SentLine line;  // as in BlockOutput::line_in_part()
  };

  BlockValues(std::shared_ptr<const BlockOutput> output, std::string_view section, std::size_t count)
      : output_(std::move(output)), unread_(section), left_(count) {}

  // Makes this delivery wait until the object is destroyed.
  void hold(Delivery& delivery) { sender_ = delivery.hold(); }

  // Returns the number of values that were not taken yet.
  std::size_t left() const { return left_; }
  bool needs_batch() const { return taken_ == size_; }
  // Returns the next batch, which fits into a hint. If the section is invalid, it throws Unavailable, and no value is left.
  std::span<const std::string_view> read_batch();
  Taken take() {
    --left_;
    const std::size_t index = taken_++;
    return {index, values_[index], lines_[index]};
  }
  const BlockOutput& output() const { return *output_; }
  // Returns the line of the first value that was not taken, or that of the one before it.
  SentLine first_line_left() const { return lines_[std::min(taken_, std::max<std::size_t>(size_, 1) - 1)]; }

 private:
  const std::shared_ptr<const BlockOutput> output_;
  Delivery sender_;
  std::string_view unread_;
  std::size_t prefetched_ = 0;  // This many of the unread bytes were prefetched.
  std::size_t left_;
  // The current batch has `size_` values, and take() has returned the first `taken_` of them.
  std::array<std::string_view, Upcoming::kMost> values_;
  std::array<SentLine, Upcoming::kMost> lines_{};
  std::size_t size_ = 0;
  std::size_t taken_ = 0;
};

}  // namespace penstock::detail
