// s.zip_latest(b, ...): emits every element of s in a tuple with the latest elements of the other streams.
//
//   s    -1--2-------3---4---|
//   b    ------x-------y---z-|
//   out  ------1x,2x-3x--4y--|
//
// Elements of s wait until every other stream has emitted an element. None of them is dropped. The node holds the token
// (token.hpp) of each latest element until a newer one replaces it.
//
// The output ends when s has ended and all its elements have been emitted, or when another stream has ended without an
// element.
//
// Parameters:
// - b, ...: the other streams. Their elements must be copyable.
// - options.maxsize: the number of elements of s that may wait before emit() blocks. At least 1. Default: 10. The
//   options come last. With more than three streams, write their type: s.zip_latest(b, c, d, ZipOptions{.maxsize =
//   100}).
//
// Errors: throws Error if maxsize is 0 or negative, and LoopError if the streams run on different loops. emit() throws
// Error if it would have to wait for another stream, but cannot: see zip.hpp.
//
// Thread safety: without a loop, only one thread at a time may call emit(). In a graph with a loop, any thread except
// the loop's own may call it. emit() blocks until the tuple has been delivered. Elements that wait for another stream
// block it only beyond options.maxsize.
//
// Example:
//
//   orders.zip_latest(rates).starmap(convert).sink(print);
#pragma once

#include <tuple>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/nodes/joins/join.hpp"
#include "penstock/detail/nodes/joins/latest.hpp"
#include "penstock/detail/nodes/joins/side.hpp"
#include "penstock/detail/nodes/joins/unused_values.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock {
namespace detail {

template <class T, class... Others>
class ZipLatestNode : public Join<ZipLatestNode<T, Others...>, std::tuple<T, Others...>, T, Others...> {
 public:
  ZipLatestNode(NodeContext context, ZipOptions options)
      : Join<ZipLatestNode, std::tuple<T, Others...>, T, Others...>(std::move(context), "zip_latest",
                                                                    {.role = Role::kJoin}),
        options_(options) {}

  template <std::size_t kIndex, class U>
  void receive(U&& value, Delivery& delivery) {
    if (over_) return note_dropped(*this);
    if constexpr (kIndex == 0) {
      if (all_have_one() && lossless_.empty()) {
        return emit(std::forward<U>(value), delivery.stamp(), delivery);
      }
      lossless_.push(std::forward<U>(value), delivery, options_.maxsize, *this, wait_);
      note_waiting();
    } else {
      const Stamp before = std::get<kIndex - 1>(latest_).set(std::forward<U>(value), delivery);
      unused_.note_value(*this, kIndex);
      if (all_have_one()) emit_waiting(delivery);
    }
  }

  template <std::size_t kIndex>
  void input_ended(Delivery& delivery) {
    if constexpr (kIndex == 0) {
      lossless_.ended = true;
    } else {
      std::get<kIndex - 1>(latest_).ended = true;
    }
    end_if_over(delivery);
  }

  // Elements that waited for the disconnected input are emitted without it.
  template <std::size_t kIndex>
  void input_left(Delivery& delivery) {
    if constexpr (kIndex == 0) {
      lossless_.ended = false;
    } else {
      std::get<kIndex - 1>(latest_).ended = false;
      if (all_have_one()) emit_waiting(delivery);
    }
  }

  NodeBase::Holdup holdup() const override {
    return {.why = lossless_.any_waits(options_.maxsize) ? "waits for a first element of its other inputs" : nullptr};
  }
  EventNanos on_watermark(EventNanos watermark, Delivery&) override { return watermark_ = lossless_.limit(watermark); }
  void report(NodeReport& report) const override { unused_.report(report); }

  bool refuse_vain_waits() override {
    const bool any = lossless_.refuse_waiting(options_.maxsize, *this);
    note_waiting();
    return any;
  }

  void saves(SavedState& saved) override {
    declare_no_key(saved);
    lossless_.saves(saved, this->template port<0>());
    [&]<std::size_t... kOther>(std::index_sequence<kOther...>) {
      (std::get<kOther>(latest_).saves(saved, this->template port<kOther + 1>()), ...);
    }(std::index_sequence_for<Others...>{});
    saved.numbers(watermark_);
    unused_.saves(saved);
    if (saved.is_loading()) note_waiting();
  }

 private:
  void note_waiting() const { note_unwritten(*this, lossless_.waiting()); }

  bool all_have_one() {
    return [this]<std::size_t... kOther>(std::index_sequence<kOther...>) {
      return (std::get<kOther>(latest_).has_one(this->template port<kOther + 1>().deserted()) && ...);
    }(std::index_sequence_for<Others...>{});
  }

  void emit_waiting(Delivery& delivery) {
    if (emitting_) return;
    const bool has_waited = !lossless_.empty();
    emit_queue(delivery);
    if (has_waited) this->renew_watermark(delivery);
    end_if_over(delivery);
  }

  // Also emits the elements that come back in a cycle during this call: they join the end of the queue.
  void emit_queue(Delivery& delivery) {
    struct Emitting {
      bool& flag;
      ~Emitting() { flag = false; }
    } emitting{emitting_ = true};
    while (!lossless_.empty()) {
      Delivery entered;  // released last: its emit() may emit again
      const Stamp stamp = lossless_.take_stamp();
      auto leave = [&] {
        entered = lossless_.pop(options_.maxsize);
        note_waiting();
      };
      guarded(*this, delivery, [&] { emit_front(stamp, delivery, leave); });
    }
  }

  template <class Leave>
  void emit_front(const Stamp& stamp, Delivery& delivery, Leave leave) {
    wait_.note_tuple();
    std::optional<T> value;
    try {
      value.emplace(lossless_.front());
    } catch (...) {
      leave();
      throw;
    }
    leave();
    emit(std::move(*value), stamp, delivery);
  }

  template <class U>
  void emit(U&& value, const Stamp& stamp, Delivery& delivery) {
    unused_.note_tuple();
    detail::apply(
        [&](const auto&... latest) {
          Stamp stamps = stamp;
          (stamps.add(latest.stamp), ...);
          stamps.time = time_of_tuple(stamp.time, stamps.time, watermark_);
          const WithStamp all(delivery, std::move(stamps));
          this->push_down(std::tuple<T, Others...>(std::forward<U>(value), *latest.value...), delivery);
        },
        latest_);
  }

  void end_if_over(Delivery& delivery) {
    const bool hopeless =
        detail::apply([](const auto&... latest) { return ((latest.ended && !latest.value) || ...); }, latest_);
    if (!hopeless && (!lossless_.is_over() || this->template port<0>().open() || emitting_)) return;
    if (std::exchange(over_, true)) return;
    if (!lossless_.empty()) warn_of_unpaired(*this);
    this->end_down(delivery);
    lossless_.drop(*this);
    note_waiting();
  }

  const ZipOptions options_;
  Side<T> lossless_;
  JoinWait wait_;
  std::tuple<Latest<Others>...> latest_;
  UnusedValues unused_;
  EventNanos watermark_ = kUntimed;
  bool emitting_ = false;
  bool over_ = false;
};

}  // namespace detail

template <class T>
template <class... Others>
auto Stream<T>::zip_latest(const Others&... others) const {
  const auto [streams, options] = detail::split_options<ZipOptions>(*this, others...);
  options.maxsize.at_least(1, "zip_latest(): maxsize");
  return detail::apply(
      [&options = options]<class First, class... S>(const First& first, const S&... stream) {
        static_assert((detail::AnyStream<S> && ...), "zip_latest() joins streams only");
        static_assert((detail::kCopyable<detail::PartOf<S>> && ...),
                      "zip_latest() emits the values of all streams but the first again and again: "
                      "elements that cannot be copied must be shared (map to std::shared_ptr)");
        return detail::join_streams<detail::ZipLatestNode<T, detail::PartOf<S>...>>(
            std::tuple<const First&, const S&...>(first, stream...), options);
      },
      streams);
}

}  // namespace penstock
