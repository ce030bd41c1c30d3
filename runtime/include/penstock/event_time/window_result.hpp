// WindowResult, KeyedWindowResult: the elements that windows in event time emit.
//
// They are plain structs. So scatter() can send them, and to_csv() and to_jsonl() can write them.
#pragma once

#include <cstddef>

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
};

}  // namespace penstock
