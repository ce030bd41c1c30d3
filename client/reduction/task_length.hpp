// Chooses how many elements the next task of transform_reduce() gets. Pure.
#pragma once

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "penstock/detail/reduction/tree.hpp"

namespace penstock::client {

// Tasks begin with one element, because an element may take minutes, and grow when their time and size are known. Each
// length fits the tree of combinations, so the choice changes no result.
class TaskLength {
 public:
  // A longer task would save little overhead, but delay cancellation and lose more work with its worker.
  static constexpr std::chrono::milliseconds kLongestRun{100};
  static constexpr std::size_t kMostBytes = std::size_t{16} << 20;  // of the input
  // Each thread gets at least this many tasks, because later elements may take longer than the measured ones.
  static constexpr std::uint64_t kTasksForThread = 4;

  // `length` is that of the range, if it is known. If the last call had the same length, it was probably an iteration of the
  // same loop, and its measurements are used.
  explicit TaskLength(std::optional<std::uint64_t> length, const TaskLength* last_call = nullptr) : length_(length) {
    if (!length || last_call == nullptr || last_call->length_ != length) return;
    *this = *last_call;
    is_repeated_ = true;
  }

  void sent(std::uint64_t elements, std::size_t bytes) { by_bytes_ = scaled(elements, kMostBytes, bytes); }
  void finished(std::uint64_t elements, std::chrono::nanoseconds run) {
    by_time_ = scaled(elements, std::chrono::nanoseconds(kLongestRun).count(), run.count());
  }

  // Returns the length of one subtree, or in a short loop that is repeated, of a few subtrees.
  std::uint64_t at(std::uint64_t position, unsigned threads) const {
    const std::uint64_t of_thread = length_.value_or(position) / std::max(threads, 1U);
    // The messages of a task wake threads whose caches are cold. In a short loop, that costs more than uneven tasks.
    const std::uint64_t few = std::max(of_thread / std::max<std::uint64_t>(by_time_ / kTasksForThread, 1),
                                       1 + of_thread / std::max<std::uint64_t>(by_bytes_, 1));
    if (is_repeated_ && few < kTasksForThread) return equal_share(position, few * std::max(threads, 1U));
    const std::uint64_t share = of_thread / kTasksForThread;
    const std::uint64_t aligned = position == 0 ? share : std::uint64_t{1} << std::countr_zero(position);
    return std::max(std::bit_floor(std::min({share, by_time_, by_bytes_, aligned})), detail::leaf_length(position));
  }

 private:
  // Divides the range into this many tasks. They end at round positions, so that each has only a few subtrees.
  std::uint64_t equal_share(std::uint64_t position, std::uint64_t tasks) const {
    constexpr std::uint64_t kStepsOfShare = 16;
    const std::uint64_t share = (*length_ + tasks - 1) / tasks;
    const std::uint64_t step = std::max(std::bit_floor(share / kStepsOfShare), detail::leaf_length(*length_));
    return (position + share + step - 1) / step * step - position;
  }

  // The number of elements that use up `limit`, if `elements` have used `used`.
  template <class Number>
  static std::uint64_t scaled(std::uint64_t elements, Number limit, Number used) {
    constexpr double kMost = 1e18;
    const double factor = static_cast<double>(limit) / static_cast<double>(std::max<Number>(used, 1));
    return static_cast<std::uint64_t>(std::min(static_cast<double>(elements) * factor, kMost));
  }

  std::optional<std::uint64_t> length_;
  bool is_repeated_ = false;
  std::uint64_t by_time_ = 1;
  std::uint64_t by_bytes_ = 1;
};

}  // namespace penstock::client
