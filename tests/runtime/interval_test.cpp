#include "penstock/interval.hpp"

#include <cmath>

#include "penstock/detail/loop/coroutine.hpp"
#include "penstock/sources/from_periodic.hpp"
#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using std::chrono::duration;
using std::chrono::hours;
using std::chrono::seconds;

static_assert(Interval(290ms) == Duration(290'000'000));
static_assert(Interval(duration<double>(0.29)) == 290ms);
static_assert(Interval() == 0s);
static_assert(Interval(std::chrono::months(1)) == seconds(2'629'746));
static_assert(Interval(std::chrono::months(1)).is_in_months() && Interval(std::chrono::years(1)).is_in_months());
static_assert(!Interval(seconds(2'629'746)).is_in_months() && !Interval(std::chrono::weeks(1)).is_in_months());

TEST(Interval, DurationsThatNanosecondsCannotHoldCountAsAHundredYears) {
  EXPECT_EQ(Interval(seconds::max()), Interval::kLongest);
  EXPECT_EQ(Interval(hours::max()), Interval::kLongest);
  EXPECT_EQ(Interval(Duration::max()), Interval::kLongest);
  EXPECT_EQ(Interval(duration<double>(INFINITY)), Interval::kLongest);
  EXPECT_EQ(Interval(duration<std::uint64_t, std::nano>::max()), Interval::kLongest);
  EXPECT_EQ(Interval(seconds::min()), -Interval::kLongest);
  EXPECT_EQ(Interval(duration<float>(-INFINITY)), -Interval::kLongest);
}

TEST(Interval, RefusesNaN) {
  EXPECT_THROW(Interval(duration<double>(NAN)), Error);
  EXPECT_THROW(Interval(duration<float, std::milli>(NAN)), Error);
}

TEST(Interval, CanBeAddedToTheCurrentTime) {
  const auto now = std::chrono::steady_clock::now();
  EXPECT_GT(now + Interval(seconds::max()), now);
  EXPECT_GT(std::chrono::system_clock::now() + Interval(seconds::max()), std::chrono::system_clock::now());
}

TEST(Interval, ARefusalNamesTheCallAndTheValue) {
  EXPECT_THAT([] { Stream<int>().rate_limit(-1500ms); },
              ::testing::ThrowsMessage<Error>("rate_limit(): the interval must not be negative, but is -1.5 s"));
  EXPECT_THAT([] { Stream<int>().timed_window(0s); },
              ::testing::ThrowsMessage<Error>("timed_window(): the interval must be positive, but is 0 s"));
}

TEST(Interval, NegativeDurationsAreRefusedEverywhere) {
  const Stream<int> s;
  EXPECT_THROW(s.delay(-1s), Error);
  EXPECT_THROW(s.debounce(-1s), Error);
  EXPECT_THROW(s.throttle(-1s), Error);
  EXPECT_THROW(s.window(-1s), Error);
  EXPECT_THROW(s.timed_window_unique(-1s), Error);
  EXPECT_THROW(s.partition(2, {.timeout = -1s}), Error);
  EXPECT_THROW(s.partition(2, std::identity(), {.timeout = -1s}), Error);
  EXPECT_THROW(from_periodic([] { return 1; }, -1s), Error);
  EXPECT_THROW(ErrorPolicy::retry(1, -1s), Error);
  EXPECT_THROW(VirtualLoop().advance(-1s), Error);
}

// Creates each node that has an interval, with an unlimited one.
class UnlimitedInterval : public ::testing::TestWithParam<Interval> {
 protected:
  void emit(int count) {
    for (int x = 1; x <= count; ++x) source.async_emit(x, asio::detached);
    loop.advance(hours(24 * 365));
  }

  VirtualLoop loop;
  Stream<int> source{loop};
};

TEST_P(UnlimitedInterval, ThrottleAndRateLimitPassTheFirstElementOnly) {
  auto throttled = source.throttle(GetParam()).sink_to_vector();
  auto limited = source.rate_limit(GetParam()).sink_to_vector();
  emit(3);
  EXPECT_THAT(throttled.values(), ElementsAre(1));
  EXPECT_THAT(limited.values(), ElementsAre(1));
}

TEST_P(UnlimitedInterval, DelayAndDebounceHoldEveryElement) {
  auto delayed = source.delay(GetParam()).sink_to_vector();
  auto debounced = source.debounce(GetParam()).sink_to_vector();
  emit(3);
  EXPECT_THAT(delayed.values(), IsEmpty());
  EXPECT_THAT(debounced.values(), IsEmpty());
}

TEST_P(UnlimitedInterval, WindowsAndPartitionsDoNotEndWithTime) {
  auto windows = source.timed_window(GetParam()).sink_to_vector();
  auto distinct = source.timed_window_unique(GetParam()).sink_to_vector();
  auto batches = source.partition(4, {.timeout = GetParam()}).sink_to_vector();
  auto keyed = source.partition(4, std::identity(), {.timeout = GetParam()}).sink_to_vector();
  auto sums = source.window(GetParam()).sum().sink_to_vector();
  emit(3);
  source.emit(4);
  EXPECT_THAT(windows.values(), IsEmpty());
  EXPECT_THAT(distinct.values(), IsEmpty());
  EXPECT_THAT(batches.values(), ElementsAre(ElementsAre(1, 2, 3, 4)));
  EXPECT_THAT(keyed.values(), IsEmpty());
  EXPECT_THAT(sums.values(), ElementsAre(1, 3, 6, 10));
}

TEST_P(UnlimitedInterval, FromPeriodicEmitsOnce) {
  const auto ticks = from_periodic([] { return 1; }, GetParam(), {.loop = loop});
  auto out = ticks.sink_to_vector();
  ticks.start();
  emit(0);
  EXPECT_THAT(out.values(), ElementsAre(1));
  ticks.stop();
  loop.run_pending();
}

TEST_P(UnlimitedInterval, ARetryWaitsThatLong) {
  int calls = 0;
  source
      .sink([&calls](int) {
        ++calls;
        throw std::runtime_error("no");
      })
      .on_error(ErrorPolicy::retry(40, GetParam()));
  emit(1);
  EXPECT_EQ(calls, 1);
}

INSTANTIATE_TEST_SUITE_P(Of, UnlimitedInterval,
                         ::testing::Values(Interval(Duration::max()), Interval(seconds::max()), Interval(hours::max()),
                                           Interval(duration<double>(INFINITY))));

TEST(Interval, VirtualTimeCanAdvanceByUnlimitedIntervalsAgainAndAgain) {
  VirtualLoop loop;
  Stream<int> source(loop);
  auto out = source.delay(seconds::max()).sink_to_vector();
  source.async_emit(1, asio::detached);
  Duration before = loop.elapsed();
  for (int i = 0; i < 5; ++i) {
    loop.advance(seconds::max());
    EXPECT_GE(loop.elapsed(), before);
    before = loop.elapsed();
  }
  source.async_emit(2, asio::detached);
  loop.run();
  EXPECT_THAT(out.values(), ElementsAre(1));
}

}  // namespace
}  // namespace penstock
