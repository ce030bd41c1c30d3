#include "penstock/detail/reduction/tree.hpp"

#include <algorithm>
#include <bit>

namespace penstock::detail {

// Leaves grow with the position, because the length of a single-pass range is unknown. More leaves can occupy more
// threads, but each costs a combination of two whole results. A change of these numbers changes the digits of results.
std::uint64_t leaf_length(std::uint64_t position) {
  constexpr std::uint64_t kLeavesOfOneLength = 256;
  constexpr std::uint64_t kLongestLeaf = 16'384;
  return std::clamp<std::uint64_t>(std::bit_floor(position / kLeavesOfOneLength), 1, kLongestLeaf);
}

std::uint64_t Positions::take_subtree() {
  const std::uint64_t aligned = first == 0 ? count : std::uint64_t{1} << std::countr_zero(first);
  const std::uint64_t length = std::min(aligned, ends_range ? count : std::bit_floor(count));
  first += length;
  count -= length;
  return length;
}

void ReductionTree::added(std::uint64_t length) {
  for (; !lengths_.empty() && lengths_.back() == length; length *= 2) {
    combine_last_two();
    lengths_.pop_back();
  }
  lengths_.push_back(length);
}

void ReductionTree::combine_all() {
  for (; lengths_.size() > 1; lengths_.pop_back()) combine_last_two();
}

}  // namespace penstock::detail
