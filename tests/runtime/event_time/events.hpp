// Events for the tests of event time, local and distributed. Times are in seconds.
#pragma once

#include <algorithm>
#include <chrono>
#include <penstock/event_time.hpp>
#include <random>
#include <string>
#include <vector>

namespace penstock::events {

using Lines = std::vector<std::string>;

struct Event {
  int second = 0;
  std::string key = "a";
  int value = 1;

  std::chrono::sys_seconds time() const { return std::chrono::sys_seconds(std::chrono::seconds(second)); }
};

inline std::string seconds_of(EventTime time) {
  return std::to_string(std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count());
}

// Such as "0..10 a 3", and "0..10 a 4 r1" for a revision.
template <class V>
std::string line_of(const KeyedWindowResult<std::string, V>& window) {
  return seconds_of(window.start) + ".." + seconds_of(window.end) + " " + window.key + " " +
         std::to_string(window.value) + (window.revision > 0 ? " r" + std::to_string(window.revision) : "");
}

// Notes the sums of the windows, and the late events.
template <class Bounds>
void note_sums(const EventWindows<Event, Bounds>& windows, Lines& lines) {
  const auto sums = windows.by(&Event::key).sum(&Event::value);
  sums.sink([&lines](const KeyedWindowResult<std::string, std::int64_t>& window) { lines.push_back(line_of(window)); });
  sums.late().sink([&lines](const Event& event) { lines.push_back("late " + std::to_string(event.second)); });
}

// Some of them are far behind the others.
inline std::vector<Event> random_events(std::mt19937& random, int count) {
  std::vector<Event> events;
  const auto below = [&random](unsigned limit) { return static_cast<int>(random() % limit); };
  for (int i = 0, now = -50; i < count; ++i, now += below(3)) {
    events.push_back({now - below(below(10) == 0 ? 40 : 5), std::string(1, static_cast<char>('a' + below(4))), i});
  }
  return events;
}

inline bool is_wanted(const Event& event) { return event.value % 7 != 0; }

// The results of three kinds of windows, with lateness.
struct AllWindows {
  explicit AllWindows(const Stream<Event>& timed) {
    using std::chrono::seconds;
    note_sums(timed.tumbling(seconds(10)), lines[0]);
    note_sums(timed.hopping(seconds(10), seconds(4), {.allowed_lateness = seconds(8)}), lines[1]);
    note_sums(timed.session(seconds(3), {.allowed_lateness = seconds(6)}), lines[2]);
  }

  std::vector<Lines> lines{3};
};

inline Stream<Event> with_time(const Stream<Event>& source, int max_delay = 0) {
  return source.event_time(&Event::time, {.max_delay = std::chrono::seconds(max_delay)});
}

// The results of a graph without queues and workers.
inline std::vector<Lines> expected_of(const std::vector<Event>& events) {
  const Stream<Event> source;
  AllWindows windows(with_time(source, 3).filter(is_wanted));
  for (const Event& event : events) source.emit(event);
  source.close();
  return windows.lines;
}

}  // namespace penstock::events
