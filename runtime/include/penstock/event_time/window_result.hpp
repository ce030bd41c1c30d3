// WindowResult, KeyedWindowResult: the elements that windows in event time emit.
//
// They are plain structs. So scatter() can send them, and to_csv() and to_jsonl() can write them.
#pragma once

#include <cstddef>
#include <utility>

#include "penstock/detail/codec/copied_text.hpp"
#include "penstock/event_time/options.hpp"

namespace penstock {

// The result of a window without by().
template <class V>
struct WindowResult {
  EventTime start;
  // The first time that is not in the window.
  EventTime end;
  V value;
  // The number of earlier results of this window. Each result replaces the earlier ones.
  std::size_t revision = 0;

  // Converts the result for a function whose parameter uses a view, such as std::string_view for the value.
  template <class Other>
    requires(detail::ConvertsBack<V, Other>)
  operator WindowResult<Other>() const {  // NOLINT(google-explicit-constructor)
    return {start, end, value, revision};
  }
};

// The result of a window with by(key).
template <class K, class V>
struct KeyedWindowResult {
  EventTime start;
  // The first time that is not in the window.
  EventTime end;
  K key;
  V value;
  // The number of earlier results of this window and key. Each result replaces the earlier ones.
  std::size_t revision = 0;

  // Converts the result for a function whose parameter uses views, such as std::string_view for the key.
  template <class OtherKey, class Other>
    requires(detail::ConvertsBack<std::pair<K, V>, std::pair<OtherKey, Other>>)
  operator KeyedWindowResult<OtherKey, Other>() const {  // NOLINT(google-explicit-constructor)
    return {start, end, key, value, revision};
  }
};

}  // namespace penstock
