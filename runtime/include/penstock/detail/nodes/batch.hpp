// Containers in which windows and partitions collect their elements.
#pragma once

#include <list>
#include <utility>
#include <vector>

#include "penstock/detail/calls/local_call.hpp"
#include "penstock/detail/nodes/batch_tokens.hpp"
#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/nodes/options.hpp"
#include "penstock/token.hpp"

namespace penstock::detail {

// The elements of one batch, with their joined token and their latest time.
template <class T>
struct Batch {
  std::vector<T> elements;
  Stamp stamp;
};

// Collects all elements.
template <class T>
class AllElements {
 public:
  template <class U>
  bool add(NodeBase&, U&& value, Delivery& delivery) {
    elements_.push_back(std::forward<U>(value));
    tokens_.add(delivery);
    return true;
  }
  std::size_t size() const { return elements_.size(); }
  EventNanos limit(EventNanos watermark) const { return tokens_.limit(watermark); }
  void hold(Delivery& probe) { tokens_.hold(probe); }
  Batch<T> take() { return {std::exchange(elements_, {}), tokens_.take()}; }

  void saves(SavedState& saved, Upstreams& inlet) {
    saved.elements<T>(inlet).all(elements_);
    tokens_.saves(saved);
  }

 private:
  std::vector<T> elements_;
  BatchTokens tokens_;
};

template <class T>
struct ElementWithToken {
  T value;
  Token token;
};

// Collects elements with distinct keys.
template <class T, class Key>
class DistinctElements {
  using K = KeyOf<Key, T>;

 public:
  DistinctElements(Key key, Keep keep) : key_(std::move(key)), keep_(keep) {}

  void show_key(const void* element, ElementObserver& samples) const {
    detail::count_key_of<K, T>(samples, key_, element);
  }

  // Returns false if the element was dropped, or if its key function failed and the node's policy was applied.
  template <class U>
  bool add(NodeBase& node, U&& value, Delivery& delivery) {
    bool added = false;
    call_key(node, delivery, key_, std::as_const(value),
             [&](const K& key) { added = add_with(key, std::forward<U>(value), delivery.token(), &node); });
    if (added) tokens_.add({}, delivery.event_time());
    return added;
  }
  std::size_t size() const { return items_.size(); }
  EventNanos limit(EventNanos watermark) const { return tokens_.limit(watermark); }
  void hold(Delivery& probe) { tokens_.hold(probe); }

  Batch<T> take() {
    Items items = std::exchange(items_, {});
    by_key_.clear();
    Batch<T> batch;
    batch.elements.reserve(items.size());
    BatchTokens tokens = std::move(tokens_);
    for (Item& item : items) {
      batch.elements.push_back(std::move(item.value));
      tokens.add(item.token, kUntimed);
    }
    batch.stamp = tokens.take();
    return batch;
  }

  void saves(SavedState& saved, Upstreams& inlet) {
    const auto elements = saved.elements<T>(inlet);
    std::size_t count = saved.count(items_.size());
    if (!saved.is_loading()) {
      for (const Item& item : items_) elements.write(item.value);
    }
    for (; saved.is_loading() && count > 0; --count) {
      T value = elements.read();
      add_with(K(detail::key_of(key_, std::as_const(value))), std::move(value), {}, nullptr);
    }
    tokens_.saves(saved);
  }

 private:
  using Item = ElementWithToken<T>;
  using Items = std::list<Item>;

  // `counter` counts the element that a duplicate drops or replaces.
  template <class U>
  bool add_with(const K& key, U&& value, const Token& token, const NodeBase* counter) {
    const auto known = by_key_.find(key);
    if (known != by_key_.end() && counter != nullptr) note_dropped(*counter);
    if (known != by_key_.end() && keep_ == Keep::kFirst) return false;
    Items replaced;  // destroyed last
    Items added;
    if (known != by_key_.end()) {
      added.push_back({keep<T>(std::forward<U>(value)), token});
      replaced.splice(replaced.end(), items_, known->second);
      known->second = added.begin();
    } else {
      K own(key);  // a copy, because the key may be part of the value
      added.push_back({keep<T>(std::forward<U>(value)), token});
      by_key_.try_emplace(std::move(own), added.begin());
    }
    items_.splice(items_.end(), added);
    return true;
  }

  const Key key_;
  const Keep keep_;
  Items items_;
  BatchTokens tokens_;  // only the time
  KeyMap<K, typename Items::iterator> by_key_;
};

}  // namespace penstock::detail
