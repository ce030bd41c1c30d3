// a.combine_latest(b, ...): emits a tuple with the latest element of every stream whenever one of them emits.
//
//   a    -1----2------3--|
//   b    ---x-----y------|
//   out  ---1x-2x-2y--3y-|
//
// There is no output until every stream has emitted an element. The node holds the token (token.hpp) of each latest
// element until a newer one replaces it. After the end of its output, it takes no further tokens.
//
// If a stream is disconnected, its latest element stays in the tuples. If it has none, a default-constructed value is
// used. Without a default constructor, the output pauses until connect() adds another stream in its place.
//
// The output ends when no more tuples are possible: all streams that cause an output have ended, or one stream has
// ended without an element.
//
// Parameters:
// - b, ...: the other streams. The elements of all streams must be copyable.
// - options.emit_on: the streams whose elements cause an output, counted from 0, which is `a`. Default: all. The
//   options come last. With more than three streams, write their type: a.combine_latest(b, c, d,
//   CombineLatestOptions{.emit_on = {0}}).
//
// Errors: throws LoopError if the streams run on different loops, and Error if emit_on contains a number that is too
// large.
//
// Thread safety: without a loop, only one thread at a time may call emit(). In a graph with a loop, any thread except
// the loop's own may call it. emit() blocks until the tuple has been delivered.
//
// Example:
//
//   prices.combine_latest(rates).starmap([](double price, double rate) { return price * rate; }).sink(print);
#pragma once

#include <array>
#include <string>
#include <tuple>

#include "penstock/detail/invoke.hpp"
#include "penstock/detail/nodes/joins/join.hpp"
#include "penstock/detail/nodes/joins/latest.hpp"
#include "penstock/detail/nodes/joins/unused_values.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock {
namespace detail {

template <class... T>
class CombineLatestNode : public Join<CombineLatestNode<T...>, std::tuple<T...>, T...> {
  using Indices = std::index_sequence_for<T...>;

 public:
  CombineLatestNode(NodeContext context, const std::vector<std::size_t>& emit_on)
      : Join<CombineLatestNode, std::tuple<T...>, T...>(std::move(context), "combine_latest",
                                                        {.role = Role::kJoin, .borrows_origin = true}) {
    causes_.fill(emit_on.empty());
    for (const std::size_t index : emit_on) causes_[index] = true;
  }

  template <std::size_t kIndex, class U>
  void receive(U&& value, Delivery& delivery) {
    auto& latest = std::get<kIndex>(latest_);
    Stamp before = latest.set(std::forward<U>(value), delivery);
    if (is_over_) std::swap(before.token, latest.stamp.token);  // no tuple will use the new value
    unused_.note_value(*this, kIndex);
    if (causes_[kIndex]) emit(delivery, Indices{});
  }

  template <std::size_t kIndex>
  void input_ended(Delivery& delivery) {
    std::get<kIndex>(latest_).ended = true;
    is_over_ = over(Indices{});
    if (is_over_) this->end_down(delivery);
  }

  // The other inputs may have ended before.
  template <std::size_t kIndex>
  void input_left(Delivery& delivery) {
    if (only_ended_are_connected(Indices{})) this->end_down(delivery);
  }

  EventNanos on_watermark(EventNanos watermark, Delivery&) override { return watermark_ = watermark; }
  void report(NodeReport& report) const override { unused_.report(report); }

  void saves(SavedState& saved) override {
    declare_no_key(saved);
    [&]<std::size_t... kIndex>(std::index_sequence<kIndex...>) {
      (std::get<kIndex>(latest_).saves(saved, this->template port<kIndex>()), ...);
    }(Indices{});
    saved.numbers(watermark_);
    unused_.saves(saved);
  }

 private:
  template <std::size_t... kIndex>
  bool only_ended_are_connected(std::index_sequence<kIndex...>) {
    return (!this->template port<kIndex>().deserted() || ...) &&
           ((this->template port<kIndex>().deserted() || has_ended<kIndex>()) && ...);
  }

  template <std::size_t... kIndex>
  void emit(Delivery& delivery, std::index_sequence<kIndex...>) {
    if (!(std::get<kIndex>(latest_).has_one(this->template port<kIndex>().deserted()) && ...)) return;
    unused_.note_tuple();
    Stamp stamps;
    (stamps.add(std::get<kIndex>(latest_).stamp), ...);
    stamps.time = time_of_tuple(delivery.event_time(), stamps.time, watermark_);
    stamps.partition = delivery.origin();
    const WithStamp all(delivery, std::move(stamps));
    this->push_down(std::tuple<T...>(*std::get<kIndex>(latest_).value...), delivery);
  }

  // Whether no more tuples are possible.
  template <std::size_t... kIndex>
  bool over(std::index_sequence<kIndex...>) {
    return ((has_ended<kIndex>() && !std::get<kIndex>(latest_).value) || ...) ||
           ((!causes_[kIndex] || has_ended<kIndex>() || this->template port<kIndex>().deserted()) && ...);
  }
  template <std::size_t kIndex>
  bool has_ended() {
    return std::get<kIndex>(latest_).ended && !this->template port<kIndex>().open();
  }

  std::tuple<Latest<T>...> latest_;
  UnusedValues unused_;
  EventNanos watermark_ = kUntimed;
  std::array<bool, sizeof...(T)> causes_;
  bool is_over_ = false;
};

}  // namespace detail

template <class T>
template <class... Others>
auto Stream<T>::combine_latest(const Others&... others) const {
  const auto [streams, options] = detail::split_options<CombineLatestOptions>(*this, others...);
  return detail::apply(
      [&options = options]<class... S>(const S&... stream) {
        static_assert((detail::AnyStream<S> && ...), "combine_latest() joins streams only");
        constexpr bool kCanBeCopied = (detail::kCopyable<detail::PartOf<S>> && ...);
        static_assert(kCanBeCopied,
                      "combine_latest() emits its values again and again: elements that cannot be copied "
                      "must be shared (map to std::shared_ptr)");
        detail::check_emit_on(options.emit_on, sizeof...(S));
        if constexpr (kCanBeCopied) {
          return detail::join_streams<detail::CombineLatestNode<detail::PartOf<S>...>>(
              std::tuple<const S&...>(stream...), options.emit_on);
        } else {
          return detail::refused_stream();
        }
      },
      streams);
}

}  // namespace penstock
