// The order in which transform_reduce() combines values. It is a binary tree over the positions in the range, so it
// depends on nothing but the range's length. Each subtree covers 2^k positions and begins at a multiple of 2^k, and only
// the end of the range cuts it short. Small subtrees are *leaves*, whose values are combined from left to right.
//
// A task computes whole subtrees, and the client combines their results in the same tree. So the lengths of the tasks may
// depend on the cluster and on time without changing a digit.
#pragma once

#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/invoke.hpp"

namespace penstock::detail {

// The number of elements in the leaf that begins at this position. It is a power of two that divides the position.
std::uint64_t leaf_length(std::uint64_t position);

// The consecutive positions of a task. They begin with a leaf, and end with a leaf or with the range.
struct Positions {
  std::uint64_t first = 0;
  std::uint64_t count = 0;
  bool ends_range = false;

  // Removes the longest subtree from the front, and returns its length.
  std::uint64_t take_subtree();
};

// Decides when the results of consecutive subtrees are combined. It stores at most one result for each level.
class ReductionTree {
 public:
  ReductionTree(const ReductionTree&) = delete;
  ReductionTree& operator=(const ReductionTree&) = delete;
  bool empty() const { return lengths_.empty(); }

 protected:
  ReductionTree() = default;
  virtual ~ReductionTree() = default;
  // Call it after a result for this many elements was stored.
  void added(std::uint64_t length);
  void combine_all();

 private:
  virtual void combine_last_two() = 0;

  std::vector<std::uint64_t> lengths_;
};

// Passes an rvalue if the function takes one, because that lets it reuse the memory.
template <class Combine, class T, class Right>
using LeftOperand = std::conditional_t<Invocable<const Combine&, T, Right>, T&&, T&>;

template <class Combine, class T, class Right>
concept Combines = requires(const Combine& combine, T& left, Right& right) {
  requires Invocable<const Combine&, LeftOperand<Combine, T, Right>, Right>;
  left = detail::invoke(combine, static_cast<LeftOperand<Combine, T, Right>>(left), std::move(right));
};

// Computes left = combine(left, right), and may move from `right`.
template <class Combine, class T, class Right>
[[gnu::always_inline]] inline void combine_into(const Combine& combine, T& left, Right& right) {
  using Left = LeftOperand<Combine, T, Right>;
  using Result = InvokeResult<const Combine&, Left, Right>;
  if constexpr (std::is_reference_v<Result> && std::is_same_v<std::remove_cvref_t<Result>, T>) {
    Result result = detail::invoke(combine, static_cast<Left>(left), std::move(right));
    // A container that is moved to itself loses its elements.
    if (std::addressof(result) != std::addressof(left)) left = static_cast<Result>(result);
  } else if constexpr (std::is_arithmetic_v<T>) {
    left = static_cast<T>(detail::invoke(combine, static_cast<Left>(left), std::move(right)));
  } else {
    left = detail::invoke(combine, static_cast<Left>(left), std::move(right));
  }
}

// The results of the subtrees that wait for their right neighbours.
template <class T, class Combine>
class SubtreeResults final : public ReductionTree {
 public:
  explicit SubtreeResults(const Combine& combine) : combine_(combine) {}

  void add(T&& result, std::uint64_t length) {
    results_.emplace_back(std::move(result));
    added(length);
  }
  // Requires at least one result.
  T total() {
    combine_all();
    return std::move(results_.front().value);
  }

 private:
  // The client and the workers must run the same instructions, and a compiler may round an inlined copy differently.
  [[gnu::noinline]] void combine_last_two() override {
    combine_into(combine_, results_[results_.size() - 2].value, results_.back().value);
    results_.pop_back();
  }

  struct Result {  // std::vector<bool> has no references to its elements
    explicit Result(T&& result) : value(std::move(result)) {}
    T value;
  };
  const Combine& combine_;
  std::vector<Result> results_;
};

}  // namespace penstock::detail
