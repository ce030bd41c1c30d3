// The fixture of the local tests of event time.
#pragma once

#include <initializer_list>
#include <string>
#include <utility>

#include "tests/runtime/event_time/events.hpp"
#include "tests/runtime/stream_support.hpp"

namespace penstock::testing {

using events::Event;
using events::Lines;
using events::note_sums;
using events::seconds_of;
using events::with_time;
using ::testing::HasSubstr;

class TimeCase : public ::testing::Test {
 protected:
  TimeCase() {
    set_log_handler([this](LogLevel, std::string_view text) { logged.emplace_back(text); });
  }
  ~TimeCase() override { set_log_handler({}); }

  // These return the lines since the last call.
  Lines after(const Stream<Event>& input, std::initializer_list<Event> all) {
    for (const Event& event : all) input.emit(event);
    return std::exchange(lines, {});
  }
  Lines after(std::initializer_list<Event> all) { return after(source, all); }
  Lines after_end(const Stream<Event>& input) {
    input.close();
    return after({});
  }
  Lines after_end() { return after_end(source); }
  Lines after_time(Duration time) {
    loop.advance(time);
    return after({});
  }

  template <class Call>
  static std::string error_of(Call call) {
    try {
      call();
    } catch (const Error& error) {
      return error.what();
    }
    return "no error";
  }

  Lines lines, logged;
  VirtualLoop loop;
  Stream<Event> source{loop};
  Stream<Event> other{loop};
};

}  // namespace penstock::testing
