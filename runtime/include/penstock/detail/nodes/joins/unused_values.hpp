// Lets the dashboard account for each row at combine_latest() and zip_latest(), which keep only the latest value of an
// input. A value is *unused* until it has been in an emitted tuple. An unused value counts as waiting, and as dropped
// if a newer value replaces it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Has one bit for each input of a join, which is set from the arrival of a value until the next tuple. Only the node's
// thread changes the bits, and any thread may call report().
class UnusedValues {
 public:
  // Call it when the input has a new value. The one before counts as dropped, unless a tuple has used it.
  void note_value(const NodeBase& join, std::size_t input) {
    const std::uint64_t own = std::uint64_t{1} << input % 64;
    const std::uint64_t before = inputs_.load(std::memory_order_relaxed);
    if ((before & own) != 0) note_dropped(join);
    inputs_.store(before | own, std::memory_order_relaxed);
  }
  // Call it when the join emits a tuple, which uses the values of all inputs.
  void note_tuple() { inputs_.store(0, std::memory_order_relaxed); }

  // Reports the unused values as waiting.
  void report(NodeReport& report) const;
  // Call it last in the node's saves(), because it saves nothing if all values were used.
  void saves(SavedState& saved);

 private:
  std::atomic<std::uint64_t> inputs_{0};
};

}  // namespace penstock::detail
