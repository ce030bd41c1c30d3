// Tests persist() with windows that follow the calendar or a time zone.
#include <cstddef>
#include <vector>

#include "penstock/event_time.hpp"
#include "penstock/virtual_loop.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {
namespace {

struct PersistedCalendar : PersistCase {
  using Months = std::chrono::months;

  // Emits one element on each of these days of 1970, and stops without an end. Returns the counts of the windows.
  static std::vector<std::size_t> run_on(const std::vector<int>& days, Interval size,
                                         const EventWindowOptions& options) {
    std::vector<std::size_t> counts;
    VirtualLoop loop;
    const Stream<int> source(loop);
    source.event_time([](int day) { return EventTime(std::chrono::days(day)); })
        .tumbling(size, options)
        .count()
        .named("counts")
        .sink([&](const WindowResult<std::size_t>& window) { counts.push_back(window.value); });
    source.persist("state.db", {.every = 1s});
    for (const int day : days) source.emit(day);
    loop.advance(5s);
    return counts;
  }
  static void expect_refusal(Interval size, const EventWindowOptions& options, const std::string& text) {
    EXPECT_THAT(refusal_of([&] { run_on({}, size, options); }), ::testing::HasSubstr(text));
  }
};

TEST_F(PersistedCalendar, ContinuesItsMonthAndRefusesOtherBounds) {
  EXPECT_TRUE(run_on({31, 40}, Months(1), {.zone = "Asia/Tokyo"}).empty());
  expect_refusal(Months(1), {.zone = "Asia/Seoul"},
                 "but the file has size in ns = 1 calendar month in the zone Asia/T");
  expect_refusal(Months(1), {}, "has size in ns = 1 calendar month, but");
  expect_refusal(Months(1), {.offset = Months(1), .zone = "Asia/Tokyo"}, "has offset in ns = 0 and 1 calendar month");
  EXPECT_EQ(run_on({58, 59}, Months(1), {.zone = "Asia/Tokyo"}), std::vector<std::size_t>{3});
}

TEST_F(PersistedCalendar, RefusesAFileWithWindowsOfAFixedSize) {
  const std::chrono::seconds average = Months(1);
  EXPECT_TRUE(run_on({1}, average, {}).empty());
  expect_refusal(Months(1), {}, "but the file has size in ns = 2629746000000000.");
  expect_refusal(average, {.zone = "Asia/Tokyo"}, "in the zone Asia/Tokyo, but");
  EXPECT_EQ(run_on({2, 31}, average, {.zone = "UTC"}), std::vector<std::size_t>{2});
}

}  // namespace
}  // namespace penstock::persist_tests
