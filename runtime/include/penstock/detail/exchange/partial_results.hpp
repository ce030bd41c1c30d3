// Reduces the data that exchange() sends between shards if a window follows it. Each shard aggregates its own elements
// first, and sends *partial results* instead. For example, with a count for each shop and hour, 1,000 sales of one shop
// travel as one result with the count 1,000. The shard of that key merges the partial results of all shards into its
// window.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/exchange/exchange_node.hpp"
#include "penstock/detail/state/shown_keys.hpp"
#include "penstock/detail/time/grid.hpp"
#include "penstock/detail/time/partial_aggregator.hpp"

namespace penstock::detail {

// Connects a PartialAggregator with an exchange and the window after it. Node is the window: a GridNode for tumbling
// and hopping windows, a SessionNode, or a TotalNode. Bounds describes the times of its windows. Route is the key
// function of the exchange, and Key is that of the window. The *fold* is the window's aggregate function.
//
// A *group* is one partial result while it is being computed, and all of its elements belong to one shard. A *lane* has
// the groups, by key, of one *slice* of time, in which all times belong to the same windows. Sessions and totals have
// only one lane.
//
// In the mail between the shards, a partial result consists of its key, the bytes of its PartialSpan (its oldest and
// newest time, and its number of elements) and its state. PostgreSQL stores the mail, so this form must stay.
template <class Node, class T, class Route, class Bounds, class Key>
class PartialResultsOf final : public PartialResults {
  using F = typename Node::Fold;
  using K = KeyOf<Key, T>;
  using State = typename F::State;
  using Groups = PartialAggregator<K, F, std::size_t>;  // The extra data of a group is its shard.
  using Group = typename Groups::Group;
  using Lane = typename Groups::Lane;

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
      Lane& lane = lane_at(time);
      // There are four cases. A new key begins a group. An element for another shard than its group's travels itself.
      // An element that fits its group is folded into it. An element of another session begins a new group for its key.
      if (const auto found = lane.open.find(checked_key(key)); found == lane.open.end()) {
        Groups::begin(lane, key, Group{exchange_.shard_of(element), {time, time, 1}, fold_.first(input)});
        ++size_;
      } else if (Group& group = found->second; !has_one_route_ && exchange_.shard_of(element) != group.extra) {
        return false;
      } else if (!is_after_gap(group.span, time)) {
        has_changed = true;
        fold_.add(group.state, input);
        Groups::extend(group.span, time);
      } else if constexpr (kIsSession) {
        groups_.replace(*found, Group{group.extra, {time, time, 1}, fold_.first(input)});
        ++size_;
      }
    } catch (...) {
      // If no group was touched, the element can still travel itself. Otherwise it fails here, as an error of the
      // window.
      if (!has_changed) return false;  // The element fails again, in the node whose function has thrown.
      count(exchange_, {time, time, 1});
      window_.handle_error(std::current_exception(), delivery);
    }
    if (size_ >= kMostGroups || (!std::is_trivially_copyable_v<State> && ++elements_ >= kMostElements)) [[unlikely]]
      exchange_.send_partials();
    return true;
  }

  void send() override {
    groups_.for_each([this](const typename Groups::Entry& entry) { send_group(entry.first, entry.second); });
    groups_.clear();
    recent_ = earlier_ = {};
    size_ = elements_ = 0;
  }

  bool merge_next(Decoder& in, Delivery& delivery) override {
    K key = K();
    PartialSpan span;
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
      fail_partial_result(window_, span.elements, delivery);
    }
    return true;
  }

 private:
  static constexpr bool kIsGrid = std::is_same_v<Bounds, Grid>;
  static constexpr bool kIsSession = std::is_same_v<Bounds, Gap>;
  // At either of these limits, the partial results are sent without waiting for a snapshot, which bounds their memory.
  static constexpr std::size_t kMostGroups = 500'000;
  static constexpr std::size_t kMostElements = 2'000'000;  // This limit applies to states that may grow.

  // Remembers the lane for the times from `from` to before `to`, which are in the same windows of a grid.
  struct RecentLane {
    bool contains(EventNanos time) const { return time >= from && time < to; }

    EventNanos from = 0;
    EventNanos to = 0;
    Lane* lane = nullptr;
  };

  Lane& lane_at([[maybe_unused]] EventNanos time) {
    if constexpr (kIsGrid) {
      if (recent_.contains(time)) [[likely]]
        return *recent_.lane;
      std::swap(recent_, earlier_);  // Elements near a bound alternate between two slices.
      if (recent_.contains(time)) return *recent_.lane;
      const Grid::Slice slice = bounds_.slice_at(time);
      recent_ = {slice.from, slice.to, &groups_.lane(slice.from)};
    } else if (recent_.lane == nullptr) {
      recent_.lane = &groups_.lane(0);
    }
    return *recent_.lane;
  }

  // Returns whether the time is too far from the group's times to belong to the same session.
  bool is_after_gap([[maybe_unused]] const PartialSpan& span, [[maybe_unused]] EventNanos time) const {
    if constexpr (kIsSession) {
      return time >= time_plus(span.newest, bounds_.length) || time_plus(time, bounds_.length) <= span.oldest;
    } else {
      return false;
    }
  }

  // Returns whether all elements with one key of the window are sure to have the same shard, so that only the first
  // needs a hash.
  bool has_one_route() const {
    if constexpr (std::is_same_v<Key, Route> && std::is_scalar_v<Key>) {
      return key_ == exchange_.route();
    } else {
      return std::is_same_v<Route, Unkeyed> || (std::is_same_v<Key, Route> && std::is_empty_v<Key>);
    }
  }

  void send_group(const K& key, const Group& group) {
    exchange_.post(group.extra, [&](std::string& out) {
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
  Groups groups_;
  RecentLane recent_;
  RecentLane earlier_;
  // The number of groups since the last send(). elements_ counts their elements, but only for states that may grow.
  std::size_t size_ = 0;
  std::size_t elements_ = 0;
};

// Whether the aggregate M is or contains collect(). That keeps all elements, so partial results would save nothing.
template <class M>
inline constexpr bool kCollects = std::is_same_v<M, CollectAll>;
template <class... M>
inline constexpr bool kCollects<std::tuple<M...>> = (kCollects<M> || ...);

// Adds the node of a window after an exchange, and gives the exchange a PartialResultsOf for that window if its
// aggregate allows one. `measure` is that aggregate. Where says who computes the window, and is InThisProcess or
// WithWorkers.
template <class Route, class Where>
struct AfterExchange {
  template <class Out>
  using Results = typename Where::template Results<Out>;

  template <class Node, class T, class Bounds, class Key, class M>
  auto add(const Stream<T>& stream, const Bounds& bounds, const Key& key, M measure) const {
    // The window gets no partial results if it keeps all elements, if its fold copies the state for each element, or if
    // the exchange cannot have its own copy of the aggregate.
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
    if constexpr (is_self_contained<KeyOf<Key, T>>() && is_self_contained<typename F::State>())
      exchange.offer(new PartialResultsOf<Node, T, Route, Bounds, Key>(exchange, window, bounds, key, F{measure}));
  }

  Where where;
};

}  // namespace penstock::detail
