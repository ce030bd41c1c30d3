// Tests event_time(): wrong times and idle sources.
#include "tests/runtime/event_time/time_case.hpp"

namespace penstock::testing {
namespace {

using EventTimes = TimeCase;

TEST_F(EventTimes, FarAheadAreRejectedByAnOption) {
  note_sums(source.event_time(&Event::time, {.max_ahead = 100s}).tumbling(10s), lines);
  note_sums(other.event_time(&Event::time, {.max_jump = 100s}).tumbling(10s), lines);
  EXPECT_THAT(error_of([&] { source.emit({101}); }), HasSubstr("00:01:41Z is more than max_ahead ahead of the clock"));
  loop.advance(1s);
  EXPECT_THAT(after({{1}, {101}}), ElementsAre("0..10 a 1"));
  other.emit({5000});
  EXPECT_THAT(error_of([&] { other.emit({5101}); }), HasSubstr("more than max_jump ahead of the newest element"));
  EXPECT_THAT(after(other, {{5090}, {5180}}), ElementsAre("5000..5010 a 1", "5090..5100 a 1"));
}

TEST_F(EventTimes, InTheFutureAreLoggedOnce) {
  const Stream<EventTime> times;
  times.event_time(std::identity());
  for (const auto ahead : {1h, 48h, 72h}) times.emit(std::chrono::system_clock::now() + ahead);
  EXPECT_THAT(logged, ElementsAre(HasSubstr("To reject such elements, set max_ahead of event_time()")));
}

TEST_F(EventTimes, FollowTheClockWhileALiveSourceIsIdle) {
  note_sums(source.event_time(&Event::time, {.max_delay = 2s, .idle_after = 30s}).tumbling(10s), lines);
  after({{0}});
  EXPECT_THAT(after_time(29s), IsEmpty());
  EXPECT_THAT(after_time(1s), ElementsAre("0..10 a 1"));
  EXPECT_THAT(after({{19}, {30}}), ElementsAre("late 19"));
  EXPECT_THAT(after_time(29s), IsEmpty());
  EXPECT_THAT(after_time(1s), ElementsAre("30..40 a 1"));
  source.close();
  loop.run();  // no timer is left
}

TEST_F(EventTimes, DoNotTakeBackPressureForSilence) {
  const auto timed = source.event_time(&Event::time, {.max_delay = 2s, .idle_after = 30s});
  note_sums(timed.tumbling(10s), lines);
  timed.sink([this](const Event& event) { return pass_time(loop, event.second == 0 ? 40s : 0s); });
  EXPECT_THAT(after({{0}, {1}}), IsEmpty());
  EXPECT_THAT(after_end(), ElementsAre("0..10 a 2"));
}

TEST_F(EventTimes, OfOldDataNeverFollowTheClock) {
  note_sums(source.event_time(&Event::time, {.max_delay = 2s, .idle_after = 30s}).tumbling(10s), lines);
  loop.advance(3s);
  after({{0}});
  EXPECT_THAT(after_time(1h), IsEmpty());
  EXPECT_THAT(logged, ElementsAre(HasSubstr("has no effect, because the newest element was older than max_delay")));
}

}  // namespace
}  // namespace penstock::testing
