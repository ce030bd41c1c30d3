// Tests as_of().
#include "penstock/detail/graph/waiter.hpp"
#include "tests/runtime/event_time/time_case.hpp"

namespace penstock::testing {
namespace {

struct AsOf : TimeCase {
  AsOf() {
    note(with_time(source, 2).as_of(with_time(other, 2), 5s, {.max_elements = 4}).by(&Event::key, &Event::key));
  }
  template <class Pairs>
  void note(const Pairs& pairs) {
    pairs.sink([this](const std::pair<Event, std::optional<Event>>& pair) {
      lines.push_back(std::to_string(pair.first.second) + " " +
                      (pair.second ? std::to_string(pair.second->value) : "none"));
    });
    pairs.late_left().sink([this](const Event&) { lines.emplace_back("late left"); });
    pairs.late_right().sink([this](const Event&) { lines.emplace_back("late right"); });
  }
};

TEST_F(AsOf, TakesTheLatestRightElementWithinTheTolerance) {
  EXPECT_THAT(after({{4}, {3}, {9}, {10}}), IsEmpty());
  EXPECT_THAT(after(other, {{4, "a", 1}, {4, "a", 2}, {5, "b", 3}, {20, "a", 4}}), ElementsAre("3 none", "4 2"));
  EXPECT_THAT(after_end(), ElementsAre("9 2", "10 none"));
}

TEST_F(AsOf, JudgesAnElementByTheWatermarkOfItsOwnInput) {
  EXPECT_THAT(after({{10}, {7}}), ElementsAre("late left"));
  EXPECT_THAT(after(other, {{7}, {4}}), ElementsAre("late right"));
  EXPECT_THAT(after_end(other), IsEmpty());
  EXPECT_THAT(after({{13}}), ElementsAre("10 1"));
}

TEST_F(AsOf, StoresALimitedNumberAndForgetsOldKeys) {
  for (int second = 0; second < 200; second += 10) {
    other.emit({second, std::to_string(second)});
    source.emit({second});
  }
  after({{200}, {200}, {200}});
  EXPECT_THAT(error_of([&] { source.emit({200}); }), HasSubstr("already has 4 left elements. Raise max_elements"));
}

struct WaitingAsOf : TimeCase {
  WaitingAsOf() { join(source, other.named("quotes")); }
  ~WaitingAsOf() override { detail::patience.until_log = 10s; }

  static void join(const Stream<Event>& left, const Stream<Event>& right) {
    with_time(left).as_of(with_time(right), 5s).by(&Event::key, &Event::key).named("prices");
  }
  Lines logged_after(Duration time) {
    loop.advance(time);
    return std::exchange(logged, {});
  }
};

TEST_F(WaitingAsOf, NamesTheInputThatHoldsItBackOnce) {
  after(other, {{1}});
  after({{100}, {101}});
  EXPECT_THAT(logged_after(9s), IsEmpty());
  EXPECT_THAT(logged_after(1s),
              ElementsAre(HasSubstr("'prices' has been waiting for 10 s for its right input 'quotes', whose watermark "
                                    "stays at 1970-01-01T00:00:01Z. The join stores 2 left elements. If that input is "
                                    "complete, close it")));
  EXPECT_THAT(logged_after(1h), IsEmpty());
  after({{102}});
  EXPECT_THAT(logged_after(1h), IsEmpty());
}

TEST_F(WaitingAsOf, ReportsAnInputWithoutElementsEvenAfterTheOtherHasEnded) {
  after({{1}});
  after_end();
  loop.run();
  EXPECT_EQ(loop.elapsed(), 10s);
  EXPECT_THAT(logged, ElementsAre(HasSubstr("right input 'quotes', which has no watermark yet")));
}

TEST_F(WaitingAsOf, LogsAtMostOnceInFiveMinutes) {
  after({{1000}});
  EXPECT_EQ(logged_after(20s).size(), 1U);
  after(other, {{1}});
  EXPECT_THAT(logged_after(280s), IsEmpty());
  after({{1001}});
  EXPECT_THAT(logged_after(10s), IsEmpty());
  after({{1002}});
  EXPECT_THAT(logged, ElementsAre(HasSubstr("has been waiting for 290 s")));
}

TEST_F(WaitingAsOf, IsQuietWhileTheSlowerInputAdvances) {
  after({{1'000'000}});
  for (int second = 0; second < 20; ++second) {
    after(other, {{second}});
    EXPECT_THAT(logged_after(9s), IsEmpty());
  }
  EXPECT_THAT(logged_after(1s), ElementsAre(HasSubstr("has been waiting for 10 s")));
}

TEST_F(WaitingAsOf, IsQuietAndLeavesNoTimerWhenBothInputsPause) {
  after({{100}});
  after(other, {{98}});
  loop.run();
  EXPECT_EQ(loop.elapsed(), 0s);
  EXPECT_THAT(logged_after(1h), IsEmpty());
}

TEST_F(WaitingAsOf, DoesNotDelayDrainOrTheEnd) {
  after({{100}});
  source.drain();
  after_end();
  after_end(other);
  loop.run();
  EXPECT_EQ(loop.elapsed(), 0s);
  EXPECT_THAT(logged, IsEmpty());
}

TEST_F(WaitingAsOf, ReportsASilentLeftInputOnlyIfRightElementsPileUp) {
  after(other, {{1}});
  EXPECT_THAT(logged_after(1min), IsEmpty());
  after(other, {{2}});
  EXPECT_THAT(logged,
              ElementsAre(HasSubstr("60 s for its left input, which has no watermark yet. The join stores 2 right")));
}

TEST_F(WaitingAsOf, IsQuietWithATableThatHasEnded) {
  after(other, {{1}});
  after_end(other);
  after({{2}});
  EXPECT_THAT(logged_after(1h), IsEmpty());
}

TEST_F(WaitingAsOf, WithoutALoopLogsAtAnElement) {
  const Stream<Event> left, right;
  join(left, right);
  detail::patience.until_log = 1h;
  after(right, {{1}});
  after(left, {{100}, {101}});
  EXPECT_THAT(logged, IsEmpty());
  detail::patience.until_log = 0s;
  after(left, {{102}, {103}});
  EXPECT_THAT(logged, ElementsAre(HasSubstr("The join stores 3 left elements")));
}

}  // namespace
}  // namespace penstock::testing
