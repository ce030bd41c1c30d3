#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using Window = std::vector<int>;

class TimedWindow : public ::testing::Test {
 protected:
  auto note() {
    return [this](const Window& window) {
      windows.push_back(window);
      times.push_back(loop.elapsed());
    };
  }

  VirtualLoop loop;
  Stream<int> source{loop};
  std::vector<Window> windows;
  std::vector<Duration> times;
};

TEST_F(TimedWindow, EmitsTheElementsOfEachInterval) {
  source.timed_window(1s).sink(note());
  source.emit(1);
  source.emit(2);
  loop.advance(1s);
  source.emit(3);
  loop.advance(1s);
  EXPECT_THAT(windows, ElementsAre(ElementsAre(1, 2), ElementsAre(3)));
  EXPECT_THAT(times, ElementsAre(1s, 2s));
}

TEST_F(TimedWindow, EmitsAnEmptyWindowWhenNothingArrived) {
  source.timed_window(1s).sink(note());
  loop.advance(2s);
  EXPECT_THAT(windows, ElementsAre(IsEmpty(), IsEmpty()));
}

TEST_F(TimedWindow, EmitsNoEmptyWindowsWithoutEmitEmpty) {
  source.timed_window(1s, {.emit_empty = false}).sink(note());
  loop.advance(2500ms);
  source.emit(1);
  loop.advance(2s);
  EXPECT_THAT(windows, ElementsAre(ElementsAre(1)));
  EXPECT_THAT(times, ElementsAre(3s));
}

TEST_F(TimedWindow, HasNoTimerWhileItIsEmptyAndEmitsNoEmptyWindows) {
  source.timed_window(1s, {.emit_empty = false}).sink(note());
  loop.run();  // returns, because there is no timer
  EXPECT_EQ(loop.elapsed(), 0s);
  source.emit(1);
  loop.run();
  EXPECT_EQ(loop.elapsed(), 1s);
  EXPECT_THAT(windows, ElementsAre(ElementsAre(1)));
}

TEST_F(TimedWindow, AfterALongSleepItIsStillAlignedToItsStart) {
  source.timed_window(1s, {.emit_empty = false}).sink(note());
  loop.advance(1'000'000'500ms);
  source.emit(1);
  source.emit(2);
  loop.run();
  source.emit(3);
  loop.run();
  EXPECT_THAT(windows, ElementsAre(ElementsAre(1, 2), ElementsAre(3)));
  EXPECT_THAT(times, ElementsAre(1'000'001s, 1'000'002s));
}

constexpr auto kNoon = std::chrono::sys_days{std::chrono::year{2026} / 12 / 17} + 12h;

TEST_F(TimedWindow, EndsAtMultiplesOfTheWallClock) {
  loop.set_wall_time(kNoon + 3s);
  source.timed_window(10s).sink(note());
  source.emit(1);
  loop.advance(30s);
  EXPECT_THAT(windows, ElementsAre(ElementsAre(1), IsEmpty(), IsEmpty()));
  EXPECT_THAT(times, ElementsAre(7s, 17s, 27s));
}

TEST_F(TimedWindow, ADayEndsAtMidnightUtc) {
  loop.set_wall_time(kNoon);
  source.timed_window(24h).sink(note());
  loop.advance(48h);
  EXPECT_THAT(times, ElementsAre(12h, 36h));
}

TEST_F(TimedWindow, WithoutEmptyWindowsItIsAlignedToo) {
  loop.advance(3s);
  source.timed_window(10s, {.emit_empty = false}).sink(note());
  loop.advance(20s);
  source.emit(1);
  loop.run();
  EXPECT_THAT(times, ElementsAre(30s));
}

TEST_F(TimedWindow, CountsFromItsStartWithoutAlignOrIfTheIntervalDoesNotDivideADay) {
  loop.advance(3s);
  source.timed_window(10s, {.align = false}).sink(note());
  loop.advance(20s);
  EXPECT_THAT(times, ElementsAre(13s, 23s));
  times.clear();
  source.timed_window(7s, {.emit_empty = false}).sink(note());
  source.emit(1);
  loop.advance(7s);
  EXPECT_THAT(times, ElementsAre(30s));
}

// 23 s of virtual time have passed when the wall clock is set.
TEST_F(TimedWindow, IsAlignedAgainOneWindowAfterTheWallClockWasSet) {
  for (const Duration jump : {1s, 3s, 8s, 3604s, -1s, -3s, -8s, -3604s}) {
    VirtualLoop clock;
    clock.set_wall_time(kNoon);
    Stream<int> elements(clock);
    std::vector<Duration> ends;
    std::vector<Duration> seconds;  // on the wall clock
    elements.timed_window(10s).sink([&](const Window&) {
      ends.push_back(clock.elapsed());
      seconds.push_back(clock.wall_time().time_since_epoch() % 10s);
    });
    clock.advance(23s);
    clock.set_wall_time(clock.wall_time() + jump);
    clock.advance(1min);
    ASSERT_GE(ends.size(), 6u);
    EXPECT_EQ(ends[2], 30s) << "the current window ends as planned";
    EXPECT_GE(ends[3] - ends[2], 5s);
    EXPECT_LE(ends[3] - ends[2], 15s);
    for (std::size_t i = 3; i < ends.size(); ++i) EXPECT_EQ(seconds[i], 0s) << jump.count();
    for (std::size_t i = 4; i < ends.size(); ++i) EXPECT_EQ(ends[i] - ends[i - 1], 10s);
  }
}

TEST_F(TimedWindow, WakesForElementsThatArriveWhileAWindowIsBeingDelivered) {
  source.timed_window(1s, {.emit_empty = false}).sink([this](const Window& window) -> asio::awaitable<void> {
    note()(window);
    co_await pass_time(loop, 2500ms);
  });
  source.emit(1);
  loop.advance(1s);
  source.async_emit(2, asio::detached);
  loop.run();
  EXPECT_THAT(windows, ElementsAre(ElementsAre(1), ElementsAre(2)));
  EXPECT_THAT(times, ElementsAre(1s, 4s));
}

TEST_F(TimedWindow, StaysAlignedToItsStartWithASlowSink) {
  source.timed_window(1s).sink([this](const Window&) -> asio::awaitable<void> {
    times.push_back(loop.elapsed());
    co_await pass_time(loop, 1300ms);
  });
  loop.advance(7s);
  EXPECT_THAT(times, ElementsAre(1s, 3s, 5s, 7s));
}

TEST_F(TimedWindow, MakesTheEmitWaitForThePreviousWindow) {
  source.timed_window(1s).sink([this](const Window& window) -> asio::awaitable<void> {
    if (!window.empty()) co_await pass_time(loop, 5s);
    note()(window);
  });
  source.emit(1);
  EXPECT_EQ(loop.elapsed(), 0s);
  loop.advance(1s);
  source.emit(2);
  EXPECT_EQ(loop.elapsed(), 6s);
  EXPECT_THAT(windows, ElementsAre(ElementsAre(1)));
}

TEST_F(TimedWindow, TheEndEmitsTheRemainingElementsAndStopsTheClock) {
  source.timed_window(1s).sink(note());
  source.emit(1);
  source.close();
  EXPECT_THAT(windows, ElementsAre(ElementsAre(1)));
  EXPECT_THAT(times, ElementsAre(0s));
  loop.run();  // returns, because no timer is left
  EXPECT_EQ(loop.elapsed(), 0s);
}

TEST_F(TimedWindow, TheEndOfAnEmptyWindowEmitsNothing) {
  source.timed_window(1s).sink(note());
  source.close();
  EXPECT_THAT(windows, IsEmpty());
}

TEST_F(TimedWindow, TheEndWaitsForTheWindowThatIsBeingDelivered) {
  source.timed_window(1s).sink([this](const Window& window) -> asio::awaitable<void> {
    co_await pass_time(loop, 5s);
    note()(window);
  });
  source.emit(1);
  loop.advance(1s);
  Outcome emitted;
  source.async_emit(2, emitted.token());
  source.close();
  EXPECT_TRUE(emitted.done());
  EXPECT_THAT(windows, ElementsAre(ElementsAre(1), ElementsAre(2)));
  EXPECT_EQ(loop.elapsed(), 11s);
}

TEST_F(TimedWindow, DrainWaitsForTheWindowAndTheSink) {
  source.timed_window(1s).sink([this](const Window& window) -> asio::awaitable<void> {
    if (!window.empty()) co_await pass_time(loop, 5s);
    note()(window);
  });
  source.emit(1);
  source.drain();
  EXPECT_EQ(loop.elapsed(), 6s);
  EXPECT_THAT(windows, ElementsAre(ElementsAre(1)));
}

TEST_F(TimedWindow, DrainWaitsForAnElementThatCameWhileAnEmptyWindowWasDelivered) {
  source.timed_window(10s).sink([this](const Window& window) -> asio::awaitable<void> {
    co_await pass_time(loop, 5s);
    note()(window);
  });
  loop.advance(12s);
  source.emit(1);
  source.drain();
  EXPECT_THAT(windows, ElementsAre(IsEmpty(), ElementsAre(1)));
}

TEST_F(TimedWindow, ReportsErrorsOfAWindowAndContinues) {
  source.timed_window(1s, {.emit_empty = false}).sink([this](const Window& window) {
    if (window.front() == 1) throw std::runtime_error("one");
    note()(window);
  });
  source.emit(1);
  EXPECT_THROW(source.drain(), std::runtime_error);
  source.emit(2);
  EXPECT_NO_THROW(source.drain());
  EXPECT_THAT(windows, ElementsAre(ElementsAre(2)));
}

TEST_F(TimedWindow, RefusesAnIntervalThatIsNotPositive) {
  EXPECT_THROW(source.timed_window(0s), Error);
  EXPECT_THROW(source.timed_window(-1s), Error);
}

TEST_F(TimedWindow, AnElementThatCannotBeCopiedIsNotInFlight) {
  Stream<ThrowsOnCopy> values(loop);
  values.timed_window(1s, {.emit_empty = false}).sink([](const std::vector<ThrowsOnCopy>&) {});
  Outcome outcome;
  values.async_emit(ThrowsOnCopy(1), outcome.token());
  ThrowsOnCopy::copies_left = 1;
  loop.run_pending();
  ThrowsOnCopy::copies_left = 0;
  EXPECT_EQ(outcome.error(), "copy failed");
  values.drain();
  EXPECT_EQ(loop.elapsed(), 0s);
}

TEST(TimedWindowWithALimit, EmitsAFullWindowAtOnceAndTheRestAtTheEndOfTheInterval) {
  using Windows = std::vector<std::vector<int>>;
  VirtualLoop loop;
  Stream<int> source(loop);
  auto all = source.timed_window(10s, {.emit_empty = false, .limit = 2}).sink_to_vector();
  auto distinct = source.timed_window_unique(10s, {.emit_empty = false, .limit = 2}).sink_to_vector();
  for (int x : {1, 1, 2, 3, 4}) source.emit(x);
  EXPECT_EQ(all.values(), (Windows{{1, 1}, {2, 3}}));
  EXPECT_EQ(distinct.values(), (Windows{{1, 2}, {3, 4}}));
  source.drain();
  EXPECT_EQ(loop.elapsed(), 10s);
  EXPECT_EQ(all.values(), (Windows{{1, 1}, {2, 3}, {4}}));
  EXPECT_THROW(source.timed_window(10s, {.limit = 0}), Error);
}

TEST(TimedWindowWithALimit, KeepsTheOrderBeforeASlowSink) {
  VirtualLoop loop;
  Stream<int> source(loop);
  auto out = source.timed_window(1s, {.emit_empty = false, .limit = 3}).rate_limit(5s).flatten().sink_to_vector();
  for (int x = 1; x <= 9; ++x) {
    source.emit(x);
    if (x % 4 == 1) loop.advance(1s);
  }
  source.close();
  EXPECT_THAT(out.values(), ElementsAre(1, 2, 3, 4, 5, 6, 7, 8, 9));
}

}  // namespace
}  // namespace penstock
