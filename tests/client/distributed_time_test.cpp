// Times and watermarks between scatter() and gather().
#include <array>
#include <thread>

#include "tests/client/door.hpp"
#include "tests/client/local_cluster_case.hpp"
#include "tests/runtime/event_time/events.hpp"
#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using events::Event;
using namespace std::chrono_literals;  // NOLINT: for tests

using DistributedTime = LocalClusterCase;

Event sometimes_slow(const Event& event) {
  if (event.value % 97 == 0) std::this_thread::sleep_for(2ms);
  return event;
}
std::vector<Event> as_vector(const Event& event) { return {event}; }
std::vector<Event> same_events(const std::vector<Event>& batch) { return batch; }
Event newer_event(const Event& /*state*/, const Event& event) { return event; }
// Divides the run that it is in.
Event fails_if_unwanted(const Event& event) { return events::is_wanted(event) ? event : throw Error("unwanted"); }

DistributedStream<Event> with_random_step(const DistributedStream<Event>& stream, std::mt19937& random) {
  switch (random() % 8) {
    case 0:
      return stream.map(as_vector).flatten();
    case 1:
      return stream.map_batches(same_events, {.size = 1 + random() % 20, .timeout = 1ms});
    case 2:
      return stream.accumulate(newer_event);
    case 3:
      return stream.delay(1ms);
    case 4:
      return stream.union_with();
    case 5:
      return stream.keyed_accumulate(&Event::key, newer_event, Event()).pluck<1>();
    default:
      return stream.map(sometimes_slow);
  }
}

int next_lower(int x) { return x - 1; }

TEST_F(DistributedTime, EndsACycleThroughWorkersWhenNothingComesBack) {
  for (const Order order : {Order::kArrival, Order::kCompletion}) {
    const auto in = from_iterable(std::vector{3, 2, 4});
    const Stream<int> back;
    const Stream<int> all = in.union_with(back);
    const auto out = all.collect().sink_to_vector();
    all.filter([](int x) { return x > 0; })
        .scatter(client)
        .map(next_lower)
        .partition(2)
        .flatten()
        .gather({.order = order})
        .connect(back);
    EXPECT_EQ(run(in), 0);
    ASSERT_EQ(out.values().size(), 1U);
    EXPECT_THAT(out.values()[0], ::testing::UnorderedElementsAre(3, 2, 1, 0, 2, 1, 0, 4, 3, 2, 1, 0));
  }
}

EventTime late_if_first(const std::pair<int, EventTime>& numbered, const std::string& door) {
  if (numbered.first == 1) wait_at(door);
  return numbered.second;
}

TEST_F(DistributedTime, DoesNotTakeASlowWorkerForSilence) {
  const Door door;
  const Stream<std::pair<int, EventTime>> in;
  const auto counts = in.scatter(client)
                          .map(late_if_first, door.name())
                          .gather()
                          .event_time(std::identity(), {.max_delay = 10min, .idle_after = 10ms})
                          .tumbling(1ms)
                          .count();
  const auto late = counts.late().sink_to_vector();
  const auto out = counts.sink_to_vector();
  const EventTime oldest_live = std::chrono::system_clock::now() - 10min + 1s;
  in.emit({0, oldest_live});
  in.emit({1, oldest_live});
  const bool was_in_time = std::chrono::system_clock::now() < oldest_live + 10min;
  ASSERT_TRUE(door.is_reached());
  std::this_thread::sleep_for(1300ms);  // the clock passes both
  door.open();
  in.close();
  EXPECT_TRUE(!was_in_time || late.values().empty());
  EXPECT_EQ(out.values().size(), 1U);
}

TEST_F(DistributedTime, GivesTheLocalResultsInEveryOrderAndAtEveryPace) {
  for (unsigned seed = 0; seed < 30; ++seed) {
    std::mt19937 random(seed);
    const std::vector<Event> all = events::random_events(random, 600);
    const Stream<Event> input;
    const ScatterOptions options{.max_in_flight = seed % 4 == 0 ? 16 : 0};
    DistributedStream<Event> remote = events::with_time(input, 3).scatter_by(&Event::key, client, options);
    remote = random() % 2 == 0 ? remote.filter(events::is_wanted) : remote.map(fails_if_unwanted);
    for (auto steps = random() % 3; steps > 0; --steps) remote = with_random_step(remote, random);
    const Order order = std::array{Order::kArrival, Order::kKey, Order::kCompletion}[seed % 3];
    const events::AllWindows windows(remote.gather({.order = order}).on_error(ErrorPolicy::skip()));
    for (const Event& event : all) {
      input.emit(event);
      if (seed % 2 == 1 && random() % 50 == 0) input.drain();
    }
    input.close();
    ASSERT_EQ(windows.lines, events::expected_of(all)) << "seed " << seed;
  }
}

bool is_first(const Event& event) { return event.second == 0; }

TEST_F(DistributedTime, ClosesWindowsAlthoughAFilterDropsEverything) {
  for (const Order order : {Order::kArrival, Order::kKey, Order::kCompletion}) {
    const Stream<Event> input;
    events::Lines lines;
    events::note_sums(
        events::with_time(input).scatter(client).filter(is_first).gather({.order = order}).tumbling(1000s), lines);
    for (int second = 0; second <= 1000; ++second) input.emit({second});
    input.drain();
    EXPECT_THAT(lines, matchers::ElementsAre("0..1000 a 1"));
  }
}

Event waits_if_last(const Event& event, const std::string& door) {
  if (event.second == 11) wait_at(door);
  return event;
}

TEST_F(DistributedTime, PassesAWatermarkWhileALaterTaskRuns) {
  const Door door;
  const Stream<Event> input;
  const auto counts = events::with_time(input)
                          .scatter(client)
                          .map(waits_if_last, door.name())
                          .with({.batch = 1})
                          .gather({.order = Order::kCompletion})
                          .tumbling(10s)
                          .count();
  counts.sink([&door](const WindowResult<std::size_t>&) { door.open(); });
  const auto all = counts.sink_to_vector();
  for (const int second : {1, 10}) input.emit({second});
  input.emit({11});
  input.close();  // the last task ends only after the first result
  EXPECT_EQ(all.values().back().value, 2U);
}

TEST_F(DistributedTime, WaitsInADistributedPartition) {
  const Stream<Event> input;
  events::Lines lines;
  events::note_sums(
      events::with_time(input).scatter(client).map(sometimes_slow).partition(2).flatten().gather().tumbling(10s),
      lines);
  for (const int second : {1, 2, 3, 25, 26}) input.emit({second});
  input.drain();
  EXPECT_THAT(lines, matchers::ElementsAre("0..10 a 2"));
  input.close();
  EXPECT_THAT(lines, matchers::ElementsAre("0..10 a 2", "20..30 a 3"));
}

}  // namespace
}  // namespace penstock
