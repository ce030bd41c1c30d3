// Tests how a join in event time pauses the file that is ahead.
#include <algorithm>
#include <functional>
#include <memory>
#include <string>

#include "tests/runtime/event_time/time_case.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock::testing {
namespace {

class JoinPause : public TimeCase {
 protected:
  static constexpr int kLines = 15'000;
  static constexpr int kLead = 4096;

  // Its lines are the numbers from 0.
  Source<std::string> file(const std::string& name, int count = kLines, bool tail = false) {
    std::string text;
    for (int i = 0; i < count; ++i) text += std::to_string(i) + "\n";
    folder.write(name, text);
    return from_textfile(folder / name, {.tail = tail, .loop = loop});
  }
  static Stream<Event> events_of(const Stream<std::string>& text, int& count) {
    return with_time(text.map([&count](const std::string& line) {
      ++count;
      return Event{std::stoi(line)};
    }));
  }
  Stream<std::pair<Event, Event>> join(const Stream<Event>& left, const Stream<Event>& right) {
    auto joined = left.interval_join(right, 0s, 0s).by(&Event::second, &Event::second);
    joined.sink([this](const std::pair<Event, Event>&) {
      ++pairs;
      most_ahead = std::max(most_ahead, read_fast - pairs);
    });
    return joined;
  }

  TempFolder folder;
  const Source<std::string> fast = file("fast");
  int read_fast = 0, read_slow = 0, pairs = 0, most_ahead = 0;
};

TEST_F(JoinPause, KeepsAFileCloseToASlowOneAlsoThroughAQueue) {
  const auto slow = file("slow");
  join(events_of(fast, read_fast).buffer(100), events_of(slow.rate_limit(1ms), read_slow));
  EXPECT_EQ(run(fast, slow), 0);
  EXPECT_EQ(pairs, kLines);
  EXPECT_LT(most_ahead, kLead + 500);
  EXPECT_LT(loop.elapsed(), kLines * 1ms + 1s);
}

TEST_F(JoinPause, KeepsThreeFilesTogether) {
  const auto second = file("second"), slow = file("slow");
  int read_second = 0;
  const auto both = events_of(fast, read_fast).interval_join(events_of(second, read_second), 0s, 0s);
  join(both.by(&Event::second, &Event::second).pluck<0>(), events_of(slow.rate_limit(10ms), read_slow));
  EXPECT_EQ(run(fast, second, slow), 0);
  EXPECT_EQ(pairs, kLines);
  EXPECT_LT(most_ahead, 2 * kLead + 500);
}

TEST_F(JoinPause, DoesNotPauseASourceThatFeedsBothInputs) {
  const auto all = events_of(fast, read_fast);
  join(all, all.delay(1h));
  fast.start();
  loop.run_pending();
  EXPECT_EQ(read_fast, kLines);
  fast.drain();
  EXPECT_EQ(pairs, kLines);
}

TEST_F(JoinPause, DoesNotWaitForEmitOrATailOrASourceThatIsNotRunning) {
  const auto tail = file("tail", 1, true), idle = file("idle");
  const auto all = events_of(fast, read_fast);
  join(all, with_time(other));
  join(all, events_of(tail, read_slow));
  join(all, events_of(idle, read_slow));
  tail.start();
  fast.start();
  loop.run_pending();
  EXPECT_EQ(read_fast, kLines);
  tail.stop();
  loop.run_pending();
}

TEST_F(JoinPause, KeepsTheFirstSourceBackWhileTheSecondOneStarts) {
  const auto slow = file("slow");
  int read_before_second = -1;
  // The loop runs while the second source starts, as the thread of a loop would.
  struct SlowStart : detail::GraphWatcher {
    void wake() override {
      if (++calls == 2) at_second_start();
    }
    int calls = 0;
    std::function<void()> at_second_start;
  };
  const auto watcher = std::make_shared<SlowStart>();
  watcher->at_second_start = [&] {
    loop.run_pending();
    read_before_second = read_fast;
  };
  const auto joined = join(events_of(fast, read_fast), events_of(slow, read_slow));
  joined.pin()->graph()->watch_for(detail::Graph::Change::kSources, watcher);
  joined.start();
  EXPECT_EQ(read_before_second, 1);
  joined.drain();
  EXPECT_EQ(pairs, kLines);
}

TEST_F(JoinPause, EndsWhenTheOtherSourceStopsOrEnds) {
  const auto slow = file("slow", 50);
  join(events_of(fast, read_fast), events_of(slow.rate_limit(100ms), read_slow));
  fast.start();
  slow.start();
  loop.advance(3s);
  EXPECT_LE(read_fast, kLead + 1);
  slow.stop();
  loop.run_pending();
  EXPECT_EQ(read_fast, kLines);
  slow.start();
  fast.drain();
  EXPECT_EQ(pairs, 50);
}

TEST_F(JoinPause, EndsWhenTheOtherSourceFails) {
  const auto body = [](Emitter<Event> out) -> asio::awaitable<void> {
    co_await out.pause(500ms);
    throw Error("broken");
  };
  const auto failing = from_coroutine<Event>(body, {.loop = loop, .finite = true});
  join(events_of(fast, read_fast), with_time(failing));
  EXPECT_EQ(run(fast, failing), 1);
  EXPECT_EQ(read_fast, kLines);
  EXPECT_EQ(loop.elapsed(), 500ms);
}

TEST_F(JoinPause, LetsThePausedSourceStopAndContinue) {
  const auto slow = file("slow");
  join(events_of(fast, read_fast), events_of(slow.rate_limit(1ms), read_slow));
  fast.start();
  slow.start();
  loop.advance(10ms);
  fast.stop();
  slow.stop();
  fast.drain();
  EXPECT_LE(read_fast, kLead + 1);
  EXPECT_LT(loop.elapsed(), 20ms);
  EXPECT_EQ(run(fast, slow), 0);
  EXPECT_EQ(pairs, kLines);
}

TEST_F(JoinPause, GivesWayIfTheOtherFileDependsOnThePausedOne) {
  const auto slow = file("slow");
  fast.zip(slow).sink([](const auto&) {});
  const auto earlier = slow.map([](const std::string& line) { return Event{std::stoi(line) - 1000}; });
  join(events_of(fast, read_fast), with_time(earlier));
  EXPECT_EQ(run(fast, slow), 0);
  EXPECT_EQ(pairs, kLines - 1000);
  EXPECT_LE(loop.elapsed(), 4s);
}

}  // namespace
}  // namespace penstock::testing
