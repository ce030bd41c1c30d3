// Only a source that has nothing to give is idle.
#include "examples/run_lengths.hpp"
#include "tests/runtime/event_time/time_case.hpp"

namespace penstock::testing {
namespace {

class Silence : public TimeCase {
 protected:
  static Stream<Event> idling(const Stream<Event>& in) {
    return in.event_time(&Event::time, {.max_delay = 2s, .idle_after = 5s});
  }
  // The element of second 1 takes a minute.
  auto slow_for_one() {
    return [this](Event event) -> asio::awaitable<Event> {
      if (event.second == 1) co_await pass_time(loop, 1min);
      co_return event;
    };
  }
  void note_pairs(const Stream<Event>& left, const Stream<Event>& right) {
    left.as_of(right, 1h).by(&Event::key, &Event::key).sink([this](const auto& pair) {
      lines.push_back(std::to_string(pair.first.second) + (pair.second ? " joined" : " alone"));
    });
  }
};

TEST_F(Silence, DoesNotCountWhileAnElementIsInAQueue) {
  note_sums(idling(source.map_async(slow_for_one(), 4)).tumbling(10s), lines);
  after({{0}, {1}, {2}});
  EXPECT_THAT(after_time(2min), IsEmpty());
  EXPECT_THAT(after_end(), ElementsAre("0..10 a 3"));
}

TEST_F(Silence, CountsAfterTheBacklogOfASourceThatKnowsItsEnd) {
  const auto body = [](Emitter<Event> out) -> asio::awaitable<void> {
    for (int second = 0; second < 2; ++second) {
      out.node().set_is_behind(second > 0);
      co_await out.pause(1min * second);
      const Event event{second};
      co_await out.emit(event);
    }
    out.node().set_is_behind(false);
    co_await out.pause(1h);
  };
  const auto in = from_coroutine<Event>(body, {.loop = loop});
  note_sums(idling(in).tumbling(10s), lines);
  in.start();
  EXPECT_THAT(after_time(63s), IsEmpty());
  EXPECT_THAT(after_time(3s), ElementsAre("0..10 a 2"));
  in.stop();
}

TEST_F(Silence, CountsAfterABacklogThatShortBackPressureHasCaused) {
  for (const bool is_slow : {true, false}) {
    loop.set_wall_time({});
    // Without back-pressure, the same elements are old because their producer lags.
    const auto body = [is_slow](Emitter<Event> out) -> asio::awaitable<void> {
      out.node().set_is_behind(false);
      const Event event{0};
      for (int i = 0; i < 8; ++i) {
        co_await out.emit(event);
        if (!is_slow) co_await out.pause(900ms);
      }
      co_await out.pause(1h);
    };
    const auto in = from_coroutine<Event>(body, {.loop = loop});
    const auto timed = idling(in);
    note_sums(timed.tumbling(10s), lines);
    if (is_slow) timed.sink([this](const Event&) { return pass_time(loop, 900ms); });
    in.start();
    EXPECT_EQ(after_time(1min), is_slow ? Lines{"0..10 a 8"} : Lines{});
    in.stop();
  }
}

TEST_F(Silence, DoesNotCountWhileAnElementIsInABatch) {
  note_sums(idling(source.partition(2).flatten()).tumbling(10s), lines);
  after({{0}, {1}, {2}});
  EXPECT_THAT(after_time(1min), IsEmpty());
  source.drain();
  after({{3}});
  EXPECT_THAT(after_end(), ElementsAre("0..10 a 4"));
}

TEST_F(Silence, DoesNotCountWhileTheSourceWaitsForASlowNode) {
  const auto body = [](Emitter<Event> out) -> asio::awaitable<void> {
    for (int second = 0; second < 3; ++second) {
      const Event event{second};
      co_await out.emit(event);
    }
  };
  const auto backlog = from_coroutine<Event>(body, {.loop = loop});
  note_sums(idling(backlog.map(slow_for_one()).filter([](const Event& e) { return e.second != 1; })).tumbling(10s),
            lines);
  backlog.start();
  EXPECT_THAT(after_time(2min), ElementsAre("0..10 a 2"));
}

TEST_F(Silence, DoesNotCountWhileTheSourceIsStopped) {
  const auto queue = std::make_shared<Queue<Event>>(10);
  const auto in = from_queue(queue, {.loop = loop});
  note_sums(idling(in).tumbling(10s), lines);
  in.start();
  queue->push({0});
  loop.advance(1s);
  in.stop();
  EXPECT_THAT(after_time(1min), IsEmpty());
  in.start();
  EXPECT_THAT(after_time(4s), IsEmpty());
  EXPECT_THAT(after_time(2s), ElementsAre("0..10 a 1"));
  in.stop();
}

TEST_F(Silence, CountsWhileAQueueIsNeverEmptyButAllIsFiltered) {
  note_sums(idling(source.delay(1s).partition(3).flatten().filter([](const Event& e) {
              return e.second == 0;
            })).tumbling(10s),
            lines);
  Lines all;
  for (int tenth = 0; tenth < 150 && all.empty(); ++tenth) {
    source.emit({tenth == 0 ? 0 : 1});
    all = after_time(100ms);
  }
  EXPECT_THAT(all, ElementsAre("0..10 a 1"));
}

TEST_F(Silence, OfAnInputWithoutAnyElementDoesNotStallAJoin) {
  note_pairs(with_time(source), idling(other));
  after({{0}, {1}});
  EXPECT_THAT(after_time(4s), IsEmpty());
  EXPECT_THAT(after_time(2s), ElementsAre("0 alone"));
}

TEST_F(Silence, BeforeTheFirstElementMakesOldDataNoLaterThanTheOtherInputDoes) {
  loop.advance(1h);
  note_pairs(with_time(source), idling(other));
  after({{0}, {10}});
  EXPECT_THAT(after_time(6s), ElementsAre("0 alone"));
  after(other, {{10}});
  other.close();
  EXPECT_THAT(after_end(), ElementsAre("10 joined"));
}

TEST_F(Silence, BeforeTheFirstElementOfASingleInputMakesNothingLate) {
  note_sums(idling(source).tumbling(10s), lines);
  loop.advance(1h);
  after({{0}, {1}});
  EXPECT_THAT(after_end(), ElementsAre("0..10 a 2"));
}

using StoredElements = TimeCase;

TEST_F(StoredElements, OfTheExampleNodeKeepTheirTimesAndTokens) {
  Tokens tokens;
  const auto runs = with_time(source).map(&Event::key).pipe(example::run_lengths);
  runs.tumbling(10s).count().sink([this](const auto& window) { lines.push_back(seconds_of(window.start)); });
  source.emit({1, "a"}, tokens(1));
  source.emit({25, "a"}, tokens(2));
  source.emit({45, "b"}, tokens(3));
  EXPECT_THAT(tokens.released(), ::testing::UnorderedElementsAre(1, 2));
  EXPECT_THAT(after_end(), ElementsAre("20", "40"));
}

TEST_F(StoredElements, InACycleAreNotLateAtTheEnd) {
  const Stream<Event> back;
  const Stream<Event> all = with_time(source).union_with(back);
  all.filter([](const Event& e) { return e.key == "a"; })
      .delay(1s)
      .map([](const Event& e) {
        return Event{e.second, "b"};
      })
      .connect(back);
  note_sums(all.tumbling(10s), lines);
  after({{1}});
  EXPECT_THAT(after_end(), ElementsAre("0..10 a 1", "0..10 b 1"));
}

TEST_F(StoredElements, OfABatchInACycleReachTheWindowsBeforeIt) {
  const Stream<Event> all;
  const Stream<Failure> errors;
  const ErrorPolicy again = ErrorPolicy::dead_letter(errors);
  source.connect(all);
  with_time(all.map([](const Event& e) { return e.value == 0 ? throw Error("empty") : e; }).on_error(again))
      .tumbling(10s)
      .count()
      .sink([this](const auto& window) { lines.push_back(std::to_string(window.value)); })
      .on_error(again);
  errors.partition(10)
      .flatten()
      .map([](const Failure& failure) { return Event{std::any_cast<Event>(failure.element).second}; })
      .connect(all);
  after({{1}, {2, "a", 0}});
  EXPECT_THAT(after_end(), ElementsAre("2"));
}

TEST_F(StoredElements, ThatAFullNodeSkipsAreLoggedOnce) {
  with_time(source).tumbling(10s, {.max_windows = 1}).by(&Event::key).count().on_error(ErrorPolicy::skip());
  after({{1, "a"}, {1, "b"}, {1, "c"}});
  EXPECT_THAT(logged, ElementsAre(HasSubstr("skips elements that are not at fault")));
}

}  // namespace
}  // namespace penstock::testing
