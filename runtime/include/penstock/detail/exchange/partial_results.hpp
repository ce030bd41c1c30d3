// The partial results that shards send instead of elements. They use the Fold and the merge() that serve workers too.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/exchange/exchange_node.hpp"
#include "penstock/detail/state/shown_keys.hpp"
#include "penstock/detail/tables/numbered_list.hpp"
#include "penstock/detail/time/grid.hpp"

namespace penstock::detail {

// Node is a GridNode, a SessionNode or a TotalNode.
template <class Node, class T, class Route, class Bounds, class Key>
class PartialResultsOf final : public PartialResults {
  using F = typename Node::Fold;
  using K = KeyOf<Key, T>;
  using State = typename F::State;

 public:
  PartialResultsOf(RoutingNode<T, Route>& exchange, Node& window, const Bounds& bounds, Key key, F fold)
      : PartialResults(window, window.late()),
        exchange_(exchange),
        bounds_(bounds),
        key_(std::move(key)),
        fold_(std::move(fold)) {}

  bool add(const void* value, Delivery& delivery) override {
    const T& element = *static_cast<const T*>(value);
    const EventNanos time = delivery.event_time();
    if ((kIsGrid || kIsSession) && time == kUntimed) return false;
    bool has_changed = false;
    try {
      const K& key = detail::key_of(key_, element);
      const auto input = fold_.input(element, time);
      auto& groups = lane_at(time).groups;
      if (const auto found = groups.find(checked_key(key)); found == groups.end()) {
        groups.try_emplace(key, Group{exchange_.shard_of(element), {time, time, 1}, fold_.first(input)});
        ++groups_;
      } else if (Group& group = found->second; !has_one_route_ && exchange_.shard_of(element) != group.shard) {
        return false;
      } else if (is_after_gap(group.span, time)) {
        Group next{group.shard, {time, time, 1}, fold_.first(input)};
        closed_.emplace_back(key, std::move(group));
        group = std::move(next);
        ++groups_;
      } else {
        has_changed = true;
        fold_.add(group.state, input);
        group.span = {std::min(group.span.oldest, time), std::max(group.span.newest, time), group.span.elements + 1};
      }
    } catch (...) {
      if (!has_changed) return false;  // it fails again, in the node whose function has thrown
      count(exchange_, {time, time, 1});
      window_.handle_error(std::current_exception(), delivery);
    }
    if (groups_ >= kMostGroups || (!std::is_trivially_copyable_v<State> && ++elements_ >= kMostElements)) [[unlikely]]
      exchange_.send_partials();
    return true;
  }

  void send() override {
    for (const auto& [key, group] : closed_) send_group(key, group);
    for (Lane* lane = lanes_.first(); lane != nullptr; lane = lanes_.after(lane)) {
      for (const auto& [key, group] : lane->groups) send_group(key, group);
    }
    closed_.clear();
    lanes_.clear();
    lane_ = earlier_lane_ = nullptr;
    groups_ = elements_ = 0;
  }

  bool merge_next(Decoder& in, Delivery& delivery) override {
    K key = K();
    Span span;
    State state = State();
    if (!in.read(key) || !in.bytes(&span, sizeof span) || !in.read(state)) return false;
    count(exchange_, span);
    if constexpr (!std::is_same_v<Key, Unkeyed>) {
      if (ElementObserver* const samples = samples_of(window_)) detail::count_key<K>(*samples, key, span.elements);
    }
    try {
      if constexpr (kIsSession) {
        if (drops_as_late(span, bounds_.options.allowed_lateness)) return true;
      }
      static_cast<Node&>(window_).merge({key, state, span.oldest, span.newest, span.elements}, delivery);
    } catch (...) {
      window_.handle_error(std::current_exception(), delivery);
    }
    return true;
  }

 private:
  static constexpr bool kIsGrid = std::is_same_v<Bounds, Grid>;
  static constexpr bool kIsSession = std::is_same_v<Bounds, Gap>;
  static constexpr std::size_t kMostGroups = 500'000;
  static constexpr std::size_t kMostElements = 2'000'000;  // for states that may grow

  struct Group {
    std::size_t shard;
    Span span;
    State state;
  };
  // The groups whose times are in the same windows of a grid.
  struct Lane : NumberedValue {
    Grid::Slice slice;
    KeyMap<K, Group> groups;
  };

  Lane& lane_at([[maybe_unused]] EventNanos time) {
    if constexpr (kIsGrid) {
      if (lane_ != nullptr && lane_->slice.contains(time)) [[likely]]
        return *lane_;
      std::swap(lane_, earlier_lane_);  // elements near a bound alternate between two slices
      if (lane_ != nullptr && lane_->slice.contains(time)) return *lane_;
      const Grid::Slice slice = bounds_.slice_at(time);
      lane_ = &lanes_[slice.from];
      lane_->slice = slice;
    } else if (lane_ == nullptr) {
      lane_ = &lanes_[0];
    }
    return *lane_;
  }

  bool is_after_gap([[maybe_unused]] const Span& span, [[maybe_unused]] EventNanos time) const {
    if constexpr (kIsSession) {
      return time >= time_plus(span.newest, bounds_.length) || time_plus(time, bounds_.length) <= span.oldest;
    } else {
      return false;
    }
  }

  // Whether all elements with one key of the window are sure to have the same shard, so that only the first needs a hash.
  bool has_one_route() const {
    if constexpr (std::is_same_v<Key, Route> && std::is_scalar_v<Key>) {
      return key_ == exchange_.route();
    } else {
      return std::is_same_v<Route, Unkeyed> || (std::is_same_v<Key, Route> && std::is_empty_v<Key>);
    }
  }

  void send_group(const K& key, const Group& group) {
    exchange_.post(group.shard, [&](std::string& out) {
      penstock::encode(key, out);
      out.append(reinterpret_cast<const char*>(&group.span), sizeof group.span);
      penstock::encode(group.state, out);
    });
  }

  RoutingNode<T, Route>& exchange_;
  const Bounds bounds_;
  const Key key_;
  const F fold_;
  const bool has_one_route_ = has_one_route();
  NumberedList<Lane> lanes_;
  Lane* lane_ = nullptr;
  Lane* earlier_lane_ = nullptr;
  std::vector<std::pair<K, Group>> closed_;  // by a gap
  std::size_t groups_ = 0;
  std::size_t elements_ = 0;
};

template <class M>
inline constexpr bool kCollects = std::is_same_v<M, CollectAll>;
template <class... M>
inline constexpr bool kCollects<std::tuple<M...>> = (kCollects<M> || ...);

// Adds the node of a window after an exchange. Where is InThisProcess or WithWorkers.
template <class Route, class Where>
struct AfterExchange {
  template <class Out>
  using Results = typename Where::template Results<Out>;

  template <class Node, class T, class Bounds, class Key, class M>
  auto add(const Stream<T>& stream, const Bounds& bounds, const Key& key, M measure) const {
    if constexpr (kCollects<M> || Node::Fold::kCopies || !std::is_copy_constructible_v<M>) {
      return where.template add<Node>(stream, bounds, key, std::move(measure));
    } else {
      auto results = where.template add<Node>(stream, bounds, key, measure);
      offer(static_cast<RoutingNode<T, Route>&>(*stream.pin()), static_cast<Node&>(*results.pin()), bounds, key,
            measure);
      return results;
    }
  }

  template <class Node, class T, class Bounds, class Key, class M>
  static void offer(RoutingNode<T, Route>& exchange, Node& window, const Bounds& bounds, const Key& key,
                    const M& measure) {
    using F = typename Node::Fold;
    if constexpr (is_storable<KeyOf<Key, T>>() && is_storable<typename F::State>())
      exchange.offer(new PartialResultsOf<Node, T, Route, Bounds, Key>(exchange, window, bounds, key, F{measure}));
  }

  Where where;
};

}  // namespace penstock::detail
