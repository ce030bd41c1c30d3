// Marks of a kind that no node knows. They show that a new kind needs no change in the nodes.
#include <string>
#include <vector>

#include "penstock/own_node.hpp"
#include "tests/runtime/stream_support.hpp"
#include "tests/support/mark_recorder.hpp"

namespace penstock::testing {
namespace {

class Marks : public ::testing::Test {
 protected:
  // Sends 1, a mark, 2 and the end. The emits do not wait for each other.
  std::vector<std::string> through(const Stream<int>& stream) {
    stream.attach_sink<marks::MarkRecorder>(&seen);
    const auto done = [](const std::exception_ptr& error) { EXPECT_EQ(what(error), ""); };
    source.async_emit(1, done);
    loop.advance(0s);
    marks::send_unknown_mark(source);
    loop.advance(gap);
    source.async_emit(2, done);
    source.async_close(done);
    loop.advance(1min);
    return seen;
  }

  std::vector<std::string> seen;
  VirtualLoop loop;
  Stream<int> source{loop};
  Duration gap{};
  const std::vector<std::string> in_order{"1", "mark", "2", "end"};
  const std::function<asio::awaitable<int>(int)> slowly = [this](int x) -> asio::awaitable<int> {
    co_await pass_time(loop, 1s);
    co_return x;
  };
};

TEST_F(Marks, PassNodesThatStoreNothing) {
  EXPECT_EQ(through(source.filter([](int) { return true; }).union_with().accumulate([](int, int x) { return x; })),
            in_order);
}
TEST_F(Marks, KeepTheirPositionInADelay) { EXPECT_EQ(through(source.delay(1s)), in_order); }
TEST_F(Marks, KeepTheirPositionInABuffer) { EXPECT_EQ(through(source.buffer(5).map(slowly)), in_order); }
TEST_F(Marks, KeepTheirPositionAtAnAwaitedFunction) { EXPECT_EQ(through(source.map(slowly)), in_order); }
TEST_F(Marks, KeepTheirPositionInMapAsync) { EXPECT_EQ(through(source.map_async(slowly, 2)), in_order); }
TEST_F(Marks, KeepTheirPositionAfterLatest) { EXPECT_EQ(through(source.latest().map(slowly)), in_order); }

TEST_F(Marks, KeepTheirPositionInARateLimit) {
  const auto limited = source.rate_limit(1s);
  source.emit(0);
  EXPECT_EQ(through(limited), in_order);
}

TEST_F(Marks, WaitForARetry) {
  bool failed = false;
  const auto once = [&failed](int x) { return std::exchange(failed, true) ? x : throw std::runtime_error("first"); };
  EXPECT_EQ(through(source.map(once).on_error(ErrorPolicy::retry(1, 1s))), in_order);
}

TEST_F(Marks, WaitForADebouncedElement) {
  gap = 2s;
  EXPECT_EQ(through(source.debounce(1s)), in_order);
}

TEST_F(Marks, WaitForATimedWindow) {
  gap = 2s;
  EXPECT_EQ(through(source.timed_window(1s, {.emit_empty = false}).flatten()), in_order);
}

TEST_F(Marks, DoNotGoRoundACycle) {
  source.filter([](int) { return false; }).connect(source);
  EXPECT_EQ(through(source), in_order);
}

}  // namespace
}  // namespace penstock::testing
