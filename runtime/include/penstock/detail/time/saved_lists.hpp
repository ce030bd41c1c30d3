// collect(), quantile() and count_distinct() store *lists* that only grow at their ends. If each snapshot wrote such a
// window whole, the bytes of all snapshots would grow with the square of its length. So the row of the window is saved
// as several *entries* (saved_rows.hpp). Each looks like the whole window, but its lists have only the items that the
// earlier entries lack:
//
//   snapshot 1   entry A: count 900, users 1 to 900
//   snapshot 2   entry B: count 902, users 901 and 902
//   snapshot 3   entry B: count 950, users 901 to 950     B was small, so it is replaced
//   snapshot 4   entry C: count 951, user 951
//
// A restart joins the lists of all entries, and takes everything else from the last one.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/time/folds.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// of(state) returns references to the lists in a state of the Fold F (folds.hpp). A list is a vector, a KeySet, or an
// optional of these. The order of its items must not matter to the result of a session.
template <class F>
struct ListsIn {
  static std::tuple<> of(typename F::State& /*state*/) { return {}; }
};
template <class T, class A, class P, bool kMerges>
  requires OneOf<A, aggregates::Quantile, CountDistinct>
struct ListsIn<Fold<T, Measure<A, P>, kMerges>> {
  static auto of(auto& state) { return std::tie(state); }
};
template <class T, bool kMerges>
struct ListsIn<Fold<T, CollectAll, kMerges>> {
  static auto of(auto& state) {
    if constexpr (kMerges) {
      return std::tie(state.elements, state.times);
    } else {
      return std::tie(state.elements);
    }
  }
};
template <class T, class... M, bool kMerges>
struct ListsIn<Fold<T, std::tuple<M...>, kMerges>> {
  static auto of(auto& state) {
    return std::apply([](auto&... each) { return std::tuple_cat(ListsIn<Fold<T, M, kMerges>>::of(each)...); }, state);
  }
};

template <class F>
inline constexpr std::size_t kListsIn = std::tuple_size_v<decltype(ListsIn<F>::of(std::declval<typename F::State&>()))>;
template <class F>
concept HasLists = (kListsIn<F> > 0) && std::is_move_assignable_v<typename F::State>;

template <class List>
std::size_t size_of_list(const List& list) {
  if constexpr (kIs<List, std::optional>) {
    return list ? list->size() : 0;
  } else {
    return list.size();
  }
}

// Appends the items of `from` to `to`, except the first `skipped` ones.
template <class List>
void append_to_list(List& to, const List& from, std::size_t skipped) {
  if (skipped >= detail::size_of_list(from)) return;
  if constexpr (kIs<List, std::optional>) {
    detail::append_to_list(to ? *to : to.emplace(), *from, skipped);
  } else if constexpr (kIs<List, std::vector>) {
    for (std::size_t i = skipped; i < from.size(); ++i) to.push_back(from[i]);
  } else {
    from.each_after(skipped, [&to](const auto& value) { to.insert(value); });
  }
}

// Knows which items of one window are in its earlier entries, and writes and joins the entries. An entry that has
// enough items is *closed*, so the next change of the window begins another one.
template <class F>
class SavedLists {
  using State = typename F::State;
  using Sizes = std::array<std::size_t, kListsIn<F>>;

 public:
  // Writes an entry of the present row: the state, the data of write_rest(), and a flag if earlier entries exist. If it
  // throws, the next call writes the same items again.
  template <class WriteRest>
  void write(SavedState& saved, const SavedValues<State>& states, State& state, const WriteRest& write_rest) {
    if (!is_row_stored(saved)) *this = {};
    if (is_closed_) begin_next_entry(saved);
    is_closed_ = false;
    const std::ptrdiff_t start = position_in_row(saved);
    const bool continues = earlier_ != Sizes{};
    if (continues) {
      without(earlier_, state, [&] { states.write(state); });
    } else {
      states.write(state);
    }
    const std::ptrdiff_t bytes = position_in_row(saved) - start;
    write_rest();
    if (continues) saved.flag(true);
    close_if_large(state, bytes);
  }

  // Reads the state of one entry.
  State read(SavedState& saved, const SavedValues<State>& states) {
    const std::ptrdiff_t start = position_in_row(saved);
    State state = states.read();
    close_if_large(state, position_in_row(saved) - start);
    return state;
  }

  // Moves the lists of the earlier entries to the front of those in `state`, which read() has returned.
  void join(State& earlier, State& state) {
    earlier_ = sizes_of(earlier);
    each_list(ListsIn<F>::of(earlier), ListsIn<F>::of(state), [](auto& first, auto& second, std::size_t /*index*/) {
      detail::append_to_list(first, second, 0);
      std::swap(first, second);
    });
    if (is_closed_) earlier_ = sizes_of(state);
  }

  static std::size_t items_in(State& state) { return std::ranges::max(sizes_of(state)); }
  static void swap_lists(State& a, State& b) { swap_all(ListsIn<F>::of(a), ListsIn<F>::of(b)); }

 private:
  // Writing a smaller state again costs less than the key and the numbers of a further entry.
  static constexpr std::ptrdiff_t kLeastClosedBytes = 64;

  // Calls visit(list of a, list of b, index) for two tuples of lists.
  template <class A, class B, class Visit>
  static void each_list(const A& a, const B& b, const Visit& visit) {
    [&]<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      (visit(std::get<kIndex>(a), std::get<kIndex>(b), kIndex), ...);
    }(std::make_index_sequence<kListsIn<F>>());
  }
  template <class Lists>
  static void swap_all(const Lists& a, const Lists& b) {
    each_list(a, b, [](auto& first, auto& second, std::size_t /*index*/) { std::swap(first, second); });
  }
  static Sizes sizes_of(State& state) {
    return std::apply([](const auto&... list) { return Sizes{detail::size_of_list(list)...}; }, ListsIn<F>::of(state));
  }

  // Calls `action` while the lists of the state lack so many items at their fronts. The rest of the state is not copied.
  template <class Action>
  static void without(const Sizes& skipped, State& state, const Action& action) {
    const auto lists = ListsIn<F>::of(state);
    auto stored = std::apply([](auto&... list) { return std::tuple<std::decay_t<decltype(list)>...>(); }, lists);
    const auto tails = std::apply([](auto&... tail) { return std::tie(tail...); }, stored);
    each_list(tails, lists,
              [&](auto& tail, auto& list, std::size_t i) { detail::append_to_list(tail, list, skipped[i]); });
    swap_all(lists, tails);
    try {
      action();
    } catch (...) {
      swap_all(lists, tails);
      throw;
    }
    swap_all(lists, tails);
  }

  // Each entry repeats the other parts of the state, such as those of top(100). It is closed only if its items take at
  // least as many bytes, so that the repetitions at most double the size of the saved state.
  void close_if_large(State& state, std::ptrdiff_t bytes) {
    const Sizes all = sizes_of(state);
    if (bytes < kLeastClosedBytes || all == earlier_) return;
    std::string rest;
    without(all, state, [&] { stored_type<State>().write(std::addressof(state), rest); });
    is_closed_ = bytes >= 2 * std::ssize(rest);
    if (is_closed_) earlier_ = all;
  }

  Sizes earlier_{};  // The closed entries have so many items of each list.
  bool is_closed_ = false;
};

}  // namespace penstock::detail
