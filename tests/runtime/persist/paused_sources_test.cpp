// Tests persist() while a join pauses a source.
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "penstock/event_time.hpp"
#include "penstock/virtual_loop.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {
namespace {

struct PausedSources : PersistCase {
  static constexpr int kLines = 10'000;
  using Lines = Stream<std::string>;
  using Join = Lines (*)(const Lines& fast, const Lines& slow);

  static int number_of(const std::string& line) { return std::stoi(line); }
  static Lines timed(const Lines& lines) {
    return lines.event_time([](const std::string& line) { return EventTime(std::chrono::seconds(number_of(line))); });
  }

  // Each run but the last one stops after a snapshot in the middle of a pause.
  static void expect_each_line_once(Join join) {
    std::string text;
    for (int i = 0; i < kLines; ++i) text += std::to_string(i) + "\n";
    for (const char* const path : {"fast", "slow"}) std::ofstream(path) << text;
    for (int turn = 0; turn < 3; ++turn) {
      VirtualLoop loop;
      const auto fast = from_textfile("fast", {.loop = loop}).named("fast");
      const auto slow = from_textfile("slow", {.loop = loop}).named("slow");
      join(fast.buffer(10), slow.rate_limit(1ms)).sink_to_textfile("out", {.buffer_bytes = 4096}).named("out");
      const auto state = fast.persist("state.db", {.every = 1h});
      if (turn == 2) {
        EXPECT_EQ(run(fast, slow), 0);
        break;
      }
      fast.start();
      slow.start();
      loop.advance(1500ms);
      state.save();
      EXPECT_LT(loop.elapsed(), 1600ms);
      fast.stop();
      slow.stop();
      fast.drain();
    }
    EXPECT_TRUE(content_of("out") == text);
  }
};

TEST_F(PausedSources, ASnapshotDoesNotWaitForThePauseOfAJoin) {
  expect_each_line_once([](const Lines& fast, const Lines& slow) {
    return timed(fast).interval_join(timed(slow), 0s, 0s).by(number_of, number_of).named("join").pluck<1>();
  });
}

TEST_F(PausedSources, LookUpSavesTheElementsThatWaitForItsTable) {
  expect_each_line_once([](const Lines& fast, const Lines& slow) {
    return timed(fast)
        .look_up(slow)
        .by(number_of, number_of)
        .named("join")
        .map([](const std::pair<std::string, std::optional<std::string>>& pair) {
          return pair.second.value_or("missed");
        });
  });
}

}  // namespace
}  // namespace penstock::persist_tests
