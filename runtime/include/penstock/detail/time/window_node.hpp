// The base class of the nodes for windows in event time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "penstock/detail/time/folds.hpp"
#include "penstock/detail/time/timed_node.hpp"
#include "penstock/event_time/window_result.hpp"

namespace penstock::detail {

// The key function of windows without by().
struct Unkeyed {
  template <class T>
  bool operator()(const T& /*element*/) const {
    return false;
  }
};

template <class T, class Key, class F>
using WindowResultOf = std::conditional_t<std::is_same_v<Key, Unkeyed>, WindowResult<typename F::Result>,
                                          KeyedWindowResult<KeyOf<Key, T>, typename F::Result>>;

// F is a Fold. Derived has receive(), and close_until(watermark, delivery).
template <class Derived, class T, class Key, class F>
class EventWindowNode : public Operator<Derived, T, WindowResultOf<T, Key, F>> {
 public:
  using Out = WindowResultOf<T, Key, F>;

  EventWindowNode(const NodeContext& context, const char* kind, Duration lateness, std::size_t max_windows, Key key,
                  F fold)
      : Operator<Derived, T, Out>(context, kind),
        key_(std::move(key)),
        fold_(std::move(fold)),
        lateness_(lateness.count()),
        max_windows_(max_windows) {}

  EventNanos on_watermark(EventNanos watermark, Delivery& delivery) override {
    if (figures_.advance(watermark)) static_cast<Derived&>(*this).close_until(watermark, delivery);
    return watermark;
  }
  void flush(Delivery& delivery) {
    on_watermark(kEndOfTime, delivery);
    late_.finish(*this);
  }
  void change_timing(Timing& timing) const override {
    if (lateness_ > 0) note_revisions(timing);
  }
  void report(NodeReport& report) const override { figures_.report(report, late_.count()); }
  LateElements& late() { return late_; }

 protected:
  using K = KeyOf<Key, T>;
  struct Window {
    typename F::State state;
    Token token;
    std::uint64_t number;  // in the order of creation
    std::size_t results = 0;
    SavedRow row = {};
  };

  // Saves and loads keys and windows.
  struct SavedWindows {
    void write(const K& key, Window& window) const {
      keys.write(key);
      states.write(window.state);
      saved.numbers(window.number, window.results);
    }
    // After the key.
    Window read() const { return {states.read(), {}, saved.number(0), saved.number(0)}; }

    SavedState& saved;
    SavedValues<K> keys;
    SavedValues<typename F::State> states;
  };
  SavedWindows begin_saving(SavedState& saved) {
    figures_.saves(saved);
    saved.numbers(created_);
    return {saved, saved.type<K>(), saved.type<typename F::State>()};
  }

  void require_room(std::size_t windows) const {
    if (figures_.open() + windows > max_windows_) refuse_more(*this, "open windows", "max_windows", figures_.open());
  }
  Window new_window(const typename F::Input& input, const Delivery& delivery) {
    return {fold_.first(input), delivery.token(), ++created_};
  }
  void add_to(Window& window, const typename F::Input& input, const Delivery& delivery) {
    fold_.add(window.state, input);
    if (delivery.token()) window.token = Token::join(std::move(window.token), delivery.token());
  }
  bool is_dropped(EventNanos end) const { return time_plus(end, lateness_) <= figures_.watermark(); }

  // Keys without < are in the order of their first elements.
  static bool comes_first(const K& key, const Window& window, const K& other_key, const Window& other) {
    if constexpr (Ordered<K>) {
      return key < other_key;
    } else {
      return window.number < other.number;
    }
  }

  // If the aggregate throws, the policy applies to this window only.
  void add_result(DueResults<Out>& due, EventNanos start, EventNanos end, const K& key, Window& window,
                  Delivery& delivery) {
    Stamp stamp(window.token, end - 1);
    try {
      if constexpr (std::is_same_v<Key, Unkeyed>) {
        due.add({event_time_of(start), event_time_of(end), fold_.result(window.state, is_dropped(end)), window.results},
                stamp);
      } else {
        due.add({event_time_of(start), event_time_of(end), key, fold_.result(window.state, is_dropped(end)),
                 window.results},
                stamp);
      }
      ++window.results;
    } catch (...) {
      const WithStamp own(delivery, std::move(stamp));
      this->give_up(std::current_exception(), {}, delivery);
    }
  }

  const Key key_;
  const F fold_;
  const std::int64_t lateness_;
  TimeFigures figures_;
  SavedRows rows_;
  LateElements late_{"late()"};

 private:
  const std::size_t max_windows_;
  std::uint64_t created_ = 0;
};

}  // namespace penstock::detail
