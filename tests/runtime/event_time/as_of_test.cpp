// Tests as_of().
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

}  // namespace
}  // namespace penstock::testing
