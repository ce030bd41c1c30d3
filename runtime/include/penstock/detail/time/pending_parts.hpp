// Keeps windows with a large state fast. A user's aggregate may have only combine(a, b), which returns a new state. If
// that state is a growing set, each element copies the whole set, so the window takes quadratic time.
//
// So EventWindowNode does not merge each part, which is the state of one element or a worker's partial result, at once.
// It collects the parts in a PendingParts, which combines them with each other, and then with the large state.
#pragma once

#include <cstddef>
#include <exception>
#include <memory>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/tables/key_hash.hpp"

namespace penstock::detail {

// A container with the standard allocator, such as std::vector or std::set.
template <class T>
concept OwningContainer = requires(const T& all) {
  requires kIs<typename T::allocator_type, std::allocator>;
  all.size();
};

// Returns whether T is exact, which means that delayed merges cannot change a result of this type. It must have no
// floating-point numbers, whose digits depend on the grouping, and no data that its copies share. The function looks
// kDepth levels deep. Insight::kFull holds for types that Penstock knows completely, such as integers.
template <class T, int kDepth = 6>
consteval bool is_exact_value() {
  if constexpr (kDepth == 0) {
    return false;
  } else if constexpr (kIs<T, std::pair> || kIs<T, std::tuple>) {
    return []<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      return (is_exact_value<std::remove_const_t<std::tuple_element_t<kIndex, T>>, kDepth - 1>() && ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else if constexpr (kIs<T, std::optional> || kIsStdArray<T> || OwningContainer<T>) {
    return is_exact_value<typename T::value_type, kDepth - 1>();
  } else if constexpr (PlainStruct<T>) {
    return []<class... Field>(std::tuple<Field&...>*) {
      return (is_exact_value<Field, kDepth - 1>() && ...);
    }(static_cast<TiedFields<T>*>(nullptr));
  } else {
    return insight_into<T>() == Insight::kFull;
  }
}

// Returns the number of entries in the outermost containers of an exact value.
template <class T>
std::size_t entries_of(const T& value) {
  if constexpr (OwningContainer<T>) {
    return value.size();
  } else if constexpr (kIs<T, std::pair> || kIs<T, std::tuple>) {
    return std::apply([](const auto&... each) { return (std::size_t{0} + ... + detail::entries_of(each)); }, value);
  } else if constexpr (PlainStruct<T>) {
    return detail::entries_of(tie_fields(value));
  } else {
    return 0;
  }
}

// Parts wait only if the merges of the Fold F (folds.hpp) copy the state, and the state is exact.
template <class F>
concept DefersParts = F::kCopies && is_exact_value<typename F::State>();

// The parts that wait to be merged into the large state of one window, in the order of their arrival. The window merges
// them before anything reads the state, and when is_full() says that they have reached a fixed share of its size. So
// the copies cost a constant time for each element.
template <class F>
class PendingParts {
  using State = typename F::State;

 public:
  static bool is_large(const State& state) { return entries_of(state) >= kLeastEntries; }
  bool empty() const { return parts_.empty(); }
  bool is_full(const State& state) const { return entries_ * kCopiesPerEntry >= entries_of(state); }

  // The entries of a part count half in the estimate, and each part counts at least 1.
  void add(State part) { entries_ += 1 + entries_of(parts_.emplace_back(std::move(part))) / 2; }

  // Merges all parts. The state is then the same as if each part had been merged on its arrival. So a part is missing
  // if its merge throws, and `errors` gets the exception. But an exception that is not the element's fault, such as an
  // outage, leaves this function. The remaining parts then still wait.
  void merge_into(State& state, const F& fold, std::vector<std::exception_ptr>& errors) {
    if (parts_.size() == 1 || !merge_all(state, fold)) merge_each(state, fold, errors);
    *this = {};
  }

 private:
  // A smaller state is cheap to copy, so its parts do not wait.
  static constexpr std::size_t kLeastEntries = 128;
  // The parts are merged when the state has at most this many entries for each waiting one.
  static constexpr std::size_t kCopiesPerEntry = 4;

  // Combines the parts as a balanced tree, so that each entry is copied only a logarithmic number of times.
  static State combined(std::span<const State> parts, const F& fold) {
    if (parts.size() == 1) return parts.front();
    State older = combined(parts.first(parts.size() / 2), fold);
    fold.merge(older, combined(parts.subspan(parts.size() / 2), fold));
    return older;
  }

  // Returns false, and leaves the state unchanged, if a merge throws. merge_each() then finds the part at fault.
  bool merge_all(State& state, const F& fold) const {
    try {
      State all = state;  // An exception may leave some of several aggregates changed.
      fold.merge(all, combined(parts_, fold));
      state = std::move(all);
      return true;
    } catch (...) {
      return false;
    }
  }

  void merge_each(State& state, const F& fold, std::vector<std::exception_ptr>& errors) {
    for (auto part = parts_.begin(); part != parts_.end(); ++part) {
      try {
        fold.merge(state, *part);
      } catch (...) {
        if (!is_fault_of_element(std::current_exception())) {
          parts_.erase(parts_.begin(), part);
          throw;
        }
        errors.push_back(std::current_exception());
      }
    }
  }

  std::vector<State> parts_;
  std::size_t entries_ = 0;  // This estimates the entries of all parts.
};

}  // namespace penstock::detail
