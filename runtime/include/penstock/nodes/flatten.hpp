// s.flatten(): emits the items of each element one by one. The elements are vectors or other ranges.
//
//   in   -[1,2]----[3]--|
//   out  -12-------3----|
//
// Each item carries the token (token.hpp) of the element. An element without items releases its token.
//
// Errors: if an item fails downstream, the other items are still delivered, and emit() throws the exception afterwards.
// If iterating over an element throws, the node's error policy handles the exception (failure.hpp). ErrorPolicy::retry
// then emits the first items again.
//
// If a later node makes emit() wait, as map_async() does, the remaining items of the element wait in that node.
//
// Thread safety: without a loop, only one thread at a time may call emit(). In a graph with a loop, any thread except
// the loop's own may call it. emit() blocks until all items have been delivered.
//
// Example:
//
//   lines.map(split_words).flatten().sink(print_word);
#pragma once

#include <algorithm>
#include <ranges>
#include <string>
#include <vector>

#include "penstock/detail/stream_class.hpp"

namespace penstock {
namespace detail {

template <class T, class Item>
class FlattenNode : public Operator<FlattenNode<T, Item>, T, Item> {
 public:
  explicit FlattenNode(NodeContext context)
      : Operator<FlattenNode, T, Item>(std::move(context), Stateless{"flatten"}) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    if constexpr (std::is_lvalue_reference_v<U> && !std::ranges::range<const T>) {
      receive(T(value), delivery);  // some views change while they are iterated
    } else if constexpr (std::is_same_v<U, std::vector<std::string>>) {
      if (value.empty()) note_dropped(*this);
      for (std::size_t i = 0; i < value.size(); ++i) {
        if (i % Upcoming::kMost == 0) hint(&value[i], value.size() - i);
        this->push_down(std::move(value[i]), delivery);  // moving a short string copies it
      }
    } else {
      if constexpr (std::is_same_v<T, std::vector<Item>> && !std::is_same_v<Item, bool>)
        hint(value.data(), value.size());
      bool is_empty = true;  // some ranges can be read only once
      for (auto&& item : value) {
        is_empty = false;
        this->push_down(own<U>(item), delivery);
      }
      if (is_empty) note_dropped(*this);
    }
  }

 private:
  // Shows the next items to the nodes downstream. For very few items, that would cost more than it saves.
  void hint(const Item* next, std::size_t count) {
    if (count > 4) this->prefetch_down({next, std::min(count, Upcoming::kMost)});
  }

  // A view, such as std::span, does not own its items, so they are copied.
  template <class U, class Reference>
  static Item own(Reference&& item) {
    if constexpr (std::is_lvalue_reference_v<U> || std::ranges::view<T>) {
      return keep<Item>(item);
    } else {
      return Item(std::move(item));
    }
  }
};

}  // namespace detail

template <class T>
auto Stream<T>::flatten() const {
  if constexpr (std::ranges::range<T>) {
    using Item = std::ranges::range_value_t<T>;
    return handle(attach<detail::FlattenNode<T, Item>>());
  } else {
    static_assert(std::ranges::range<T> || !detail::Known<T>,
                  "flatten() needs elements that are ranges: a std::vector, another container or a view");
    return detail::refused_stream();
  }
}

}  // namespace penstock
