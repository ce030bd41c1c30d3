// Tests how times and watermarks pass through the other nodes.
#include "penstock/own_node.hpp"
#include "tests/runtime/event_time/time_case.hpp"

namespace penstock::testing {
namespace {

using Watermarks = TimeCase;

Event first_of(const std::tuple<Event, Event>& both) { return std::get<0>(both); }

TEST_F(Watermarks, PassAFilterThatDropsEverything) {
  note_sums(with_time(source).filter([](const Event& event) { return event.value == 1; }).tumbling(10s), lines);
  EXPECT_THAT(after({{1}, {10, "a", 0}}), ElementsAre("0..10 a 1"));
}

TEST_F(Watermarks, ReachAWindowThatIsAddedAfterNodesWithoutUseForThem) {
  const auto copies = with_time(source).map(std::identity()).filter([](const Event& /*event*/) { return true; });
  copies.sink([](const Event& /*event*/) {});
  after({{1}, {2}});
  note_sums(copies.tumbling(10s), lines);
  EXPECT_THAT(after({{3}, {10}}), ElementsAre("0..10 a 1"));
}

struct PassOn : Operator<PassOn, Event, Event> {
  explicit PassOn(const NodeContext& context) : Operator(context, "pass_on") {}
  void receive(const Event& event, Delivery& delivery) { push_down(event, delivery); }
};

TEST_F(Watermarks, PassACustomNode) {
  const auto timed = with_time(source);
  note_sums(timed.handle(timed.attach<PassOn>()).tumbling(10s), lines);
  EXPECT_THAT(after({{1}, {10}}), ElementsAre("0..10 a 1"));
}

TEST_F(Watermarks, AreTheSmallestOfTheInputsThatHaveNotEnded) {
  note_sums(with_time(source).union_with(with_time(other)).tumbling(10s), lines);
  EXPECT_THAT(after({{1}, {25}}), IsEmpty());
  EXPECT_THAT(after(other, {{2}, {10}}), ElementsAre("0..10 a 2"));
  EXPECT_THAT(after_end(other), ElementsAre("10..20 a 1"));
}

TEST_F(Watermarks, WaitForTheSlowestOfManyInputsWhereverItIs) {
  for (const std::size_t count : {2, 3, 7, 65}) {
    for (std::size_t slowest = 0; slowest < count; slowest += 1 + count / 10) {
      const Stream<Event> all(loop);
      std::vector<Stream<Event>> inputs;
      while (inputs.size() < count) with_time(inputs.emplace_back(loop)).connect(all);
      note_sums(all.tumbling(10s), lines);
      EXPECT_THAT(after(inputs[slowest], {{1}}), IsEmpty());
      for (std::size_t i = 0; i < count; ++i) EXPECT_THAT(after(inputs[i], {{i == slowest ? 9 : 25}}), IsEmpty());
      EXPECT_THAT(after(inputs[slowest], {{10}}), ElementsAre("0..10 a 2"));
      EXPECT_THAT(after_end(inputs[slowest]), ElementsAre("10..20 a 1"));
      for (const Stream<Event>& input : inputs) after_end(input);
    }
  }
}

TEST_F(Watermarks, IgnoreAnInputThatWasDisconnected) {
  const auto slow = with_time(other);
  const auto both = with_time(source).union_with(slow);
  note_sums(both.tumbling(10s), lines);
  EXPECT_THAT(after({{1}, {10}}), IsEmpty());
  slow.disconnect(both);
  EXPECT_THAT(after({{11}}), ElementsAre("0..10 a 1"));
}

TEST_F(Watermarks, IgnoreTheEdgeThatClosesACycle) {
  const auto both = with_time(source).union_with(other);
  both.filter([](const Event& event) { return event.value > 1; })
      .map([](const Event& event) { return Event{event.second}; })
      .connect(other);
  note_sums(both.tumbling(10s), lines);
  EXPECT_THAT(after({{1, "a", 5}, {10}}), ElementsAre("0..10 a 6"));
  EXPECT_THAT(after_end(), ElementsAre("10..20 a 1"));
}

TEST_F(Watermarks, WaitInAZipWhoseTuplesHaveTheLaterTime) {
  note_sums(with_time(source).zip(with_time(other)).map(first_of).tumbling(10s), lines);
  after({{1}, {2}, {30}});
  EXPECT_THAT(after(other, {{3}, {12}, {31}}), ElementsAre("0..10 a 1", "10..20 a 1"));
}

TEST_F(Watermarks, WaitForElementsThatWaitForAnInputWithoutTimes) {
  const auto timed = with_time(source);
  note_sums(timed.zip(other).map(first_of).tumbling(10s), lines);
  note_sums(timed.zip_latest(other).map(first_of).tumbling(20s), lines);
  EXPECT_THAT(after({{1}, {25}}), IsEmpty());
  EXPECT_THAT(after(other, {{0}}), ElementsAre("0..10 a 1", "0..20 a 1"));
}

TEST_F(Watermarks, GiveTheTuplesOfCombineLatestTheTimeOfTheirCause) {
  note_sums(with_time(source).combine_latest(with_time(other)).map(first_of).tumbling(10s), lines);
  after({{25}});
  EXPECT_THAT(after(other, {{1}, {15}}), ElementsAre("0..10 a 1"));
}

TEST_F(Watermarks, StayWhenOnlyAnInputWithoutTimesIsLeft) {
  note_sums(with_time(source).combine_latest(other).map(first_of).tumbling(10s), lines);
  after({{5}});
  EXPECT_THAT(after_end(), IsEmpty());
  EXPECT_THAT(after(other, {{0}, {0}}), IsEmpty());
  EXPECT_THAT(after_end(other), ElementsAre("0..10 a 2"));
}

TEST_F(Watermarks, DoNotMakeABatchLate) {
  const auto timed = with_time(source).filter([](const Event& event) { return event.value == 1; });
  const auto collected = timed.collect();
  for (const Stream<std::vector<Event>>& batches :
       {timed.partition(9, {.timeout = 1s}), timed.partition(9, &Event::key, {.timeout = 1s}), timed.timed_window(1s),
        Stream<std::vector<Event>>(collected), timed.partition_unique(3, &Event::second)}) {
    note_sums(batches.flatten().tumbling(10s), lines);
  }
  EXPECT_THAT(after({{1}, {2}, {50, "a", 0}}), IsEmpty());
  EXPECT_EQ(after_time(1s), Lines(3, "0..10 a 2"));
  collected.flush();
  EXPECT_THAT(after({}), ElementsAre("0..10 a 2"));
  EXPECT_THAT(after({{3}}), ElementsAre("0..10 a 3"));
}

TEST_F(Watermarks, WaitForTheNewestElementOfDebounceAndLatest) {
  const auto timed = with_time(source).filter([](const Event& event) { return event.value == 1; });
  note_sums(timed.debounce(1s).latest().tumbling(10s), lines);
  EXPECT_THAT(after({{1}, {50, "a", 0}}), IsEmpty());
  EXPECT_THAT(after_time(1s), ElementsAre("0..10 a 1"));
}

TEST_F(Watermarks, ReachADeadLetterStream) {
  const Stream<Failure> errors;
  with_time(source)
      .map([](const Event& event) { return event.value > 0 ? event : throw Error("bad"); })
      .on_error(ErrorPolicy::dead_letter(errors));
  const auto counts = errors.tumbling(10s).count().pluck(&WindowResult<std::size_t>::value).sink_to_vector();
  after({{1, "a", 0}, {2, "a", 0}, {10}, {11, "a", 0}});
  EXPECT_THAT(counts.values(), ElementsAre(2U));
  source.close();
  EXPECT_THAT(counts.values(), ElementsAre(2U, 1U));
}

TEST_F(Watermarks, MakeNoEmitWaitInAQueueAndEndNoBatch) {
  const auto sizes = [](const std::vector<Event>& batch) {
    return std::vector(batch.size(), Event{0, "a", static_cast<int>(batch.size())});
  };
  note_sums(with_time(source).delay(1min).map_batches(sizes, {.size = 3, .timeout = 1h}).tumbling(10s), lines);
  after({{1}, {2}, {10}});
  EXPECT_EQ(loop.elapsed(), 0s);
  source.drain();
  EXPECT_THAT(lines, ElementsAre("0..10 a 6"));
}

TEST_F(Watermarks, BringBackPressureFromResultsThroughAQueue) {
  with_time(source).buffer(2).tumbling(1s).count().rate_limit(1min);
  for (int second = 0; second < 100; ++second) source.emit({second});
  EXPECT_GT(loop.elapsed(), 90min);
  source.close();
}

// ---- the results do not depend on the speed

Stream<Event> with_random_node(const Stream<Event>& stream, std::mt19937& random, const VirtualLoop& loop) {
  const auto slowly = [&loop, &random](Event event) -> asio::awaitable<Event> {
    co_await pass_time(loop, 1ms * (random() % 2000));
    co_return event;
  };
  switch (random() % 8) {
    case 0:
      return stream.buffer(1 + random() % 20);
    case 1:
      return stream.delay(1ms * (random() % 5000));
    case 2:
      return stream.rate_limit(1ms * (random() % 1000));
    case 3:
      return stream.map(slowly);
    case 4:
      return stream.map_async(slowly, 1 + random() % 8);
    case 5:
      return stream.map_batches([](const std::vector<Event>& batch) { return batch; },
                                {.size = 1 + random() % 9, .timeout = 2s});
    case 6:
      return stream.map([](const Event& event) { return std::vector{event}; }).flatten();
    default:
      return stream.map([&random](const Event& event) { return random() % 5 != 0 ? event : throw Error("try again"); })
          .on_error(ErrorPolicy::retry(50, 10ms));
  }
}

TEST_F(Watermarks, GiveTheSameResultsLivePacedAndReplayed) {
  for (unsigned seed = 0; seed < 40; ++seed) {
    for (const int pace : {1000, 50, 0}) {  // milliseconds for each second of event time
      std::mt19937 random(seed);
      const std::vector<Event> all = events::random_events(random, 120);
      const Stream<Event> input(loop);
      Stream<Event> stream = with_random_node(with_time(input, 3), random, loop).filter(events::is_wanted);
      for (auto nodes = random() % 4; nodes > 0; --nodes) stream = with_random_node(stream, random, loop);
      const events::AllWindows windows(stream);
      int newest = all.front().second;
      for (const Event& event : all) {
        loop.advance(1ms * pace * (std::max(newest, event.second) - newest));
        newest = std::max(newest, event.second);
        input.emit(event);
      }
      input.close();
      ASSERT_EQ(windows.lines, events::expected_of(all)) << "seed " << seed << ", pace " << pace;
    }
  }
}

}  // namespace
}  // namespace penstock::testing
