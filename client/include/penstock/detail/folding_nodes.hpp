// The local nodes for event time, with the members that let workers fold blocks for them. The templates need
// penstock/event_time.hpp only when a program uses them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "penstock/aggregates.hpp"
#include "penstock/detail/block_task.hpp"
#include "penstock/detail/codec/storable.hpp"
#include "penstock/detail/folding.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/nodes/keyed.hpp"
#include "penstock/detail/tables/numbered_list.hpp"
#include "penstock/detail/tasks/function_codec.hpp"
#include "penstock/detail/time/nanos.hpp"

namespace penstock::detail {

template <class T, class F>
class EventTimeNode;
template <class A, class P>
struct Measure;
struct Unkeyed;

// A key, an aggregate or several of them, as one function that can be sent.
template <class F>
struct Sent {
  static constexpr bool can_travel() {
    return FunctionPointer<F> || std::is_member_function_pointer_v<F> || TravelsAsBytes<F> || is_storable<F>();
  }
  static void encode(const F& function, std::string& out) { FunctionCodec<F>::encode(function, out); }
  static bool decode(Decoder& in, Kept<F>& out) { return FunctionCodec<F>::decode(in, out); }
};

template <class Whole, class... Part>
struct SentParts {
  static constexpr bool can_travel() { return (Sent<Part>::can_travel() && ...); }
  static void encode_parts(std::string& out, const Part&... part) { (Sent<Part>::encode(part, out), ...); }
  static bool decode(Decoder& in, Kept<Whole>& out) {
    const auto read = [&](Kept<Part>&&... part) {
      if (!(Sent<Part>::decode(in, part) && ...)) return false;
      out.emplace(Whole{part.get()...});
      return true;
    };
    return read(Kept<Part>()...);
  }
};
template <class A, class P>
struct Sent<Measure<A, P>> : SentParts<Measure<A, P>, A, P> {
  static void encode(const Measure<A, P>& of, std::string& out) {
    Sent::encode_parts(out, of.aggregate, of.projection);
  }
};
template <class... M>
struct Sent<std::tuple<M...>> : SentParts<std::tuple<M...>, M...> {
  static void encode(const std::tuple<M...>& all, std::string& out) {
    detail::apply([&](const M&... each) { Sent::encode_parts(out, each...); }, all);
  }
};
template <class P, bool kHighest>
struct Sent<aggregates::Best<P, kHighest>> : SentParts<aggregates::Best<P, kHighest>, P> {
  static void encode(const aggregates::Best<P, kHighest>& best, std::string& out) {
    Sent::encode_parts(out, best.score);
  }
};
template <class P>
struct Sent<aggregates::Top<P>> : SentParts<aggregates::Top<P>, std::size_t, P> {
  static void encode(const aggregates::Top<P>& top, std::string& out) { Sent::encode_parts(out, top.n, top.score); }
};

// ---- event_time()

template <class T, class F>
class [[gnu::visibility("hidden")]] ClockOf final : public BlockClock {
 public:
  [[gnu::cold]] static Owned<BlockClock> make(Decoder& in) {
    auto* const made = new ClockOf();
    Owned<BlockClock> owner(made);
    return Sent<F>::decode(in, made->function_) ? std::move(owner) : Owned<BlockClock>();
  }

  EventNanos time_of(const Value& element) const override {
    return nanos_of(detail::invoke(function_.get(), element.get<T>()));
  }
  void encode(const Value& element, std::string& out) const override {
    detail::encode_out_of_line(element.get<T>(), out);
  }

 private:
  Kept<F> function_;
};

template <class T, class F>
class FoldingClockNode final : public EventTimeNode<T, F>, public FoldingClock {
 public:
  using EventTimeNode<T, F>::EventTimeNode;

  [[gnu::cold]] bool describe(std::string& out) const override {
    if constexpr (Sent<F>::can_travel()) {
      encode_code(reinterpret_cast<const void*>(&ClockOf<T, F>::make), out);
      Sent<F>::encode(this->time_of_, out);
    }
    return Sent<F>::can_travel();
  }
  const EventTimeOptions& time_options() const override { return this->options(); }
  EventNanos present_watermark() const override { return this->watermark(); }

  bool accepts(EventNanos newest) override {
    try {
      this->check(newest);
      return true;
    } catch (const Error&) {
      return false;
    }
  }
  void have_passed(EventNanos oldest, EventNanos newest, std::int64_t disorder, Delivery& delivery) override {
    this->note_disorder(oldest, disorder);
    this->passed(newest, delivery);
  }

  [[gnu::noinline]] bool receive_from(Decoder& in, Delivery& delivery) override {
    T element{};
    if (!in.read(element)) return false;
    this->push(std::move(element), delivery);
    return true;
  }
};

// ---- windows

// A worker sends this after the key of each group. Totals have many groups and mostly no times, so these are optional.
struct GroupHead {
  void write(std::string& out) const;
  bool read(Decoder& in) {
    if (!in.read(elements) || (elements % 2 != 0 && !(in.read(oldest) && in.read(newest)))) return false;
    elements /= 2;
    return true;
  }

  EventNanos oldest = kUntimed;
  EventNanos newest = kUntimed;
  std::uint64_t elements = 0;
};

// The last digits of a variance, or of a custom aggregate with floating-point numbers, depend on how the elements are grouped.
// So the worker then only lists the inputs of each key, and the client combines them.
template <class F>
bool folds_exactly() {
  static const bool is_exact = is_never_rounded(&signature_of<typename F::Calculated>);
  return is_exact;
}

template <class T, class Key, class M, class F>
class [[gnu::visibility("hidden")]] FolderOf final : public BlockFolder {
  using K = KeyOf<Key, T>;

 public:
  [[gnu::cold]] static Owned<BlockFolder> make(Decoder& in) {
    auto* const made = new FolderOf();
    Owned<BlockFolder> owner(made);
    Kept<M> measure;
    if (!Sent<Key>::decode(in, made->key_) || !Sent<M>::decode(in, measure)) return {};
    made->fold_.emplace(F{measure.get()});
    return owner;
  }

  void add(const Value& value, EventNanos time, const Place& place) override {
    const T& element = value.get<T>();
    const K& key = detail::key_of(key_.get(), element);
    checked_key(key);
    const auto input = fold_.get().input(element, time);
    try {
      if (lane_ == nullptr || lane_->number != place.lane) [[unlikely]]
        lane_ = &lanes_[place.lane];
      const auto found = lane_->last_groups.find(key);
      Group* const group = found != lane_->last_groups.end() ? &found->second : nullptr;
      if (group == nullptr || time < group->from || time >= group->to) [[unlikely]]
        return begin(key, found, {order_.size(), place.from, place.to, {time, time, 1}, fold_.get().first(input)});
      group->to = std::max(group->to, place.to);
      group->head = {std::min(group->head.oldest, time), std::max(group->head.newest, time), group->head.elements + 1};
      if (is_exact_) [[likely]]
        return fold_.get().add(group->state, input);
      penstock::encode(fold_.get().first(input), listed_[group->position]);
    } catch (...) {
      throw Spoiled();
    }
  }

  void move_to(std::string& out) override {
    for (const void* const address : order_) {
      const auto& [key, group] = *static_cast<const Entry*>(address);
      penstock::encode(key, out);
      group.head.write(out);
      penstock::encode(group.state, out);
      if (!is_exact_) append_listed(group.position, out);
    }
    clear_entries();
    replaced_ = {};
    lanes_.clear();
    lane_ = nullptr;
  }

 private:
  struct Group {
    std::size_t position;  // in order_ and listed_
    EventNanos from;
    EventNanos to;
    GroupHead head;
    typename F::State state;
  };
  using Entry = std::pair<const K, Group>;
  struct Lane : NumberedValue {
    KeyMap<K, Group> last_groups;
  };

  [[gnu::noinline]] void begin(const K& key, auto last, Group&& group) {
    auto& groups = lane_->last_groups;
    if (last != groups.end()) {
      const std::size_t position = last->second.position;
      order_[position] = &replaced_[replaced_.emplace(std::move(*last))];
      groups.erase(last);
    }
    add_entry(&*groups.try_emplace(key, std::move(group)).first, is_exact_);
  }

  const bool is_exact_ = folds_exactly<F>();
  Kept<Key> key_;
  Kept<F> fold_;
  NumberedList<Lane> lanes_;
  Lane* lane_ = nullptr;
  Slabs<Entry> replaced_;
};

// Node is a GridNode, a SessionNode or a TotalNode.
template <class Node, class T, class Bounds, class Key, class M>
class FoldingWindowNode final : public Node, public FoldingWindows {
  using F = typename Node::Fold;
  using K = KeyOf<Key, T>;

  static constexpr bool can_fold() {
    return Sent<Key>::can_travel() && Sent<M>::can_travel() && is_storable<K>() && is_storable<typename F::State>();
  }

 public:
  FoldingWindowNode(const NodeContext& context, const Bounds& bounds, const Key& key, const M& measure)
      : Node(context, bounds, key, F{measure}), bounds_(bounds), measure_(measure) {}

  [[gnu::cold]] bool describe(std::string& out) const override {
    if constexpr (can_fold()) {
      encode_code(reinterpret_cast<const void*>(&FolderOf<T, Key, M, F>::make), out);
      Sent<Key>::encode(this->key_, out);
      Sent<M>::encode(measure_, out);
    }
    return can_fold();
  }

  [[gnu::cold]] Terms terms() const override {
    Terms all{.max_windows = this->max_windows_, .commutes = F::kCommutes};
    if constexpr (can_fold()) all.is_exact = folds_exactly<F>();
    if constexpr (std::is_same_v<Bounds, Grid>) {
      all.grid = &bounds_;
    } else if constexpr (std::is_same_v<Bounds, Gap>) {
      all.gap = &bounds_;
      all.commutes = F::kCommutes && Ordered<K>;  // other keys are in the order of their sessions
    }
    return all;
  }
  LateElements& late_elements() override { return this->late_; }
  EventNanos present_watermark() const override { return this->figures_.watermark(); }
  std::size_t open_windows() const override { return this->figures_.open(); }

  bool merge_from(Decoder& in, Delivery& delivery) override {
    if constexpr (can_fold()) {
      ElementObserver* const samples = std::is_same_v<Key, Unkeyed> ? nullptr : samples_of(*this);
      const bool is_exact = folds_exactly<F>();
      for (const std::size_t most = is_exact ? kBatch : 1; in.left() > 0;) {
        Arrived batch[kBatch];
        std::size_t size = 0;
        while (in.left() > 0 && size < most) {
          Arrived& next = batch[size++];
          if (!in.read(next.key) || !next.head.read(in) || !in.read(next.state)) return false;
        }
        prefetch_windows(batch, size);
        for (std::size_t i = 0; samples != nullptr && i < size; ++i)
          detail::count_key<K>(*samples, batch[i].key, batch[i].head.elements);
        for (std::size_t i = 0; i < size; ++i) {
          const Arrived& group = batch[i];
          merge_state(group, group.state, is_exact ? group.head.elements : 1, delivery);
          for (std::uint64_t listed = 1; !is_exact && listed < group.head.elements; ++listed) {
            typename F::State state{};
            if (!in.read(state)) return false;
            merge_state(group, state, 1, delivery);
          }
        }
      }
    }
    return can_fold();
  }

 private:
  struct Arrived {
    K key{};
    GroupHead head;
    typename F::State state{};
  };
  static constexpr std::size_t kBatch = sizeof(Arrived) <= 1024 ? 16 : 1;  // they are on the stack

  // Each key comes only once in a part, so its window is rarely in a cache.
  void prefetch_windows([[maybe_unused]] const Arrived* batch, [[maybe_unused]] std::size_t size) const {
    if constexpr (kIsPlainKey<K> && FlatKey<K>) {
      constexpr std::size_t kFitsInCache = 2000;
      const auto* const table = this->likely_table();
      if (table == nullptr || table->size() <= kFitsInCache) return;
      for (std::size_t i = 0; i < size; ++i) table->prefetch(batch[i].key);
      for (std::size_t i = 0; i < size; ++i) table->prefetch_entry(batch[i].key);
    }
  }

  [[gnu::noinline]] void merge_state(const Arrived& group, const typename F::State& state, std::uint64_t elements,
                                     Delivery& delivery) {
    try {
      this->merge({group.key, state, group.head.oldest, group.head.newest, elements}, delivery);
    } catch (...) {
      for (; elements > 0; --elements) this->handle_error(std::current_exception(), delivery);
    }
  }

  const Bounds bounds_;
  const M measure_;
};

}  // namespace penstock::detail
