// a.interval_join(b, lower, upper).by(key_a, key_b): pairs the elements whose event times are close.
//
//   a    -2-----------7--|      the times
//   b    ---3-----5------|
//   out  ---[2,3]-----[7,5]|      interval_join(b, -2, 2)
//
// It emits a std::pair<A, B> for all elements with equal keys and lower <= time of b - time of a <= upper. A pair is emitted as
// soon as both elements have come, and has the later of their times. So the order of the pairs depends on the order of arrival.
//
// Both streams need event_time() before them: see event_time.hpp. An element is late if it is behind the watermark of its
// own stream. It then joins nothing, and goes to late_left() or late_right() of the results. Without these, late elements are
// counted and logged. So the pairs do not depend on which stream is read faster. The node stores the elements of the faster
// stream until the slower one has caught up.
//
// Parameters:
// - lower, upper: the bounds of the difference. They may be negative.
// - options.max_elements: the number of elements that the node can store for each input. Default: 10 million.
// - the keys of by(): functions of the elements, or pointers to members. Their results need std::hash and ==, or <.
//
// Errors: throws Error for invalid arguments, or if the elements have no event time. The node's error policy (failure.hpp)
// applies if a key function throws, and to an element that would exceed max_elements.
//
// Thread safety: the key functions run on the graph's loop. Without a loop, they run on the thread that calls emit(), and
// only one thread at a time may emit into the two streams.
//
// Example:
//
//   orders.event_time(&Order::time).interval_join(payments.event_time(&Payment::time), 0s, 1h).by(&Order::id, &Payment::order);
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <tuple>
#include <utility>

#include "penstock/detail/time/join_node.hpp"

namespace penstock::detail {

// The elements of one input, by key and time.
template <class K, class T>
class JoinBuffer {
 public:
  std::size_t size() const { return by_time_.size(); }

  void add(K key, T value, EventNanos time, const Token& token) {
    auto& [own_key, items] = *by_key_.try_emplace(std::move(key)).first;
    auto& entry = *items.emplace_hint(items.end(), time, Item{std::move(value), token});
    by_time_.emplace_hint(by_time_.end(), time, &own_key);
    rows_.touch(entry.second.row, &entry, &own_key);
  }

  // Calls visit(value, stamp) for the times from `first` to `last`.
  template <class Visit>
  void each(const K& key, EventNanos first, EventNanos last, Visit visit) const {
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) return;
    for (auto item = found->second.lower_bound(first); item != found->second.end() && item->first <= last; ++item)
      visit(item->second.value, Stamp(item->second.token, item->first));
  }

  void drop_before(EventNanos time) {
    while (!by_time_.empty() && by_time_.begin()->first < time) {
      const auto owner = by_key_.find(*by_time_.begin()->second);
      by_time_.erase(by_time_.begin());
      rows_.erase(owner->second.begin()->second.row);
      const auto dropped = owner->second.extract(owner->second.begin());  // the callback of its token may emit
      if (owner->second.empty()) by_key_.erase(owner);
    }
  }

  void saves(SavedState& saved, const SavedValues<K>& keys) {
    const auto values = saved.type<T>();
    const auto write = [&](void* entry, const void* key) {
      const auto& [time, item] = *static_cast<std::pair<const EventNanos, Item>*>(entry);
      keys.write(*static_cast<const K*>(key));
      values.write(item.value);
      saved.number(static_cast<std::uint64_t>(time));
    };
    saved.rows(rows_, size(), write, [&] {
      K key = keys.read();
      T value = values.read();
      add(std::move(key), std::move(value), static_cast<EventNanos>(saved.number(0)), {});
    });
  }

 private:
  struct Item {
    T value;
    Token token;
    SavedRow row = {};
  };

  KeyMap<K, std::multimap<EventNanos, Item>> by_key_;
  std::multimap<EventNanos, const K*> by_time_;
  SavedRows rows_;
};

template <class A, class B, class KeyA, class KeyB>
class IntervalJoinNode : public EventJoinNode<IntervalJoinNode<A, B, KeyA, KeyB>, std::pair<A, B>, A, B, KeyA, KeyB> {
  using Base = EventJoinNode<IntervalJoinNode, std::pair<A, B>, A, B, KeyA, KeyB>;
  using K = typename Base::K;
  static_assert(kCopyable<A> && kCopyable<B>,
                "interval_join() emits an element several times: map() others to a std::shared_ptr");

 public:
  using Base::Base;

  template <std::size_t kSide>
  std::size_t stored() const {
    return std::get<kSide>(buffers_).size();
  }

  template <std::size_t kSide, class T>
  void take(K key, T value, Delivery& delivery) {
    const EventNanos first = time_plus(delivery.event_time(), kSide == 0 ? this->setup_.lower : -this->setup_.upper);
    const EventNanos last = time_plus(delivery.event_time(), kSide == 0 ? this->setup_.upper : -this->setup_.lower);
    DueResults<std::pair<A, B>> pairs;
    std::get<1 - kSide>(buffers_).each(key, first, last, [&](const auto& other, Stamp stamp) {
      stamp.add({delivery.token(), delivery.event_time()});
      if constexpr (kSide == 0) {
        pairs.add({value, other}, std::move(stamp));
      } else {
        pairs.add({other, value}, std::move(stamp));
      }
    });
    std::get<kSide>(buffers_).add(std::move(key), std::move(value), delivery.event_time(), delivery.token());
    pairs.push(*this, delivery);
  }

  void close_until(EventNanos watermark, Delivery& /*delivery*/) {
    const bool is_end = watermark == kEndOfTime;
    std::get<0>(buffers_).drop_before(is_end ? watermark : time_plus(watermark, -this->setup_.upper));
    std::get<1>(buffers_).drop_before(is_end ? watermark : time_plus(watermark, this->setup_.lower));
  }

  void saves(SavedState& saved) override {
    this->saves_watermark(saved);
    const auto keys = saved.type<K>();
    std::get<0>(buffers_).saves(saved, keys);
    std::get<1>(buffers_).saves(saved, keys);
  }

 private:
  std::tuple<JoinBuffer<K, A>, JoinBuffer<K, B>> buffers_;
};

}  // namespace penstock::detail
