// Sources that have accepted elements before they emit them, as connectors do.
#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

class SourceWithABacklog : public ::testing::Test {
 protected:
  // Each run has the elements 1 to 5, and lasts until it is stopped.
  Source<int> five() {
    const auto stopped = std::make_shared<bool>();
    return detail::make_coroutine_source<int>("five",
                                              [stopped](Emitter<int> out) {
                                                *stopped = false;
                                                return emit_five(out, stopped);
                                              },
                                              {.loop = loop, .on_stop = [stopped] { *stopped = true; }});
  }
  static asio::awaitable<void> emit_five(Emitter<int> out, std::shared_ptr<bool> stopped) {
    for (int x = 1; x <= 5; ++x) co_await out.emit(x);
    while (!*stopped) co_await out.pause(1s);
  }

  VirtualLoop loop;
};

TEST_F(SourceWithABacklog, EmitsItAfterStopAndCanStartAgain) {
  const auto source = five();
  auto out = source.rate_limit(1s).sink_to_vector();
  source.start();
  loop.advance(1s);
  source.stop();
  loop.advance(1s);
  source.start();
  loop.advance(4s);
  source.stop();
  source.drain();
  EXPECT_THAT(out.values(), ElementsAre(1, 2, 3, 4, 5, 1, 2, 3, 4, 5));
}

TEST_F(SourceWithABacklog, EndsItsStreamAfterIt) {
  const auto source = five();
  auto out = source.rate_limit(1s).partition(3).sink_to_vector();
  source.start();
  loop.advance(1s);
  source.stop();
  source.close();
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(1, 2, 3), ElementsAre(4, 5)));
}

TEST_F(SourceWithABacklog, CanBeClosedWhileAJoinHoldsItsElement) {
  const auto source = five();
  Stream<int> other;
  auto out = source.zip(other, ZipOptions{.maxsize = 1}).sink_to_vector();
  source.start();
  loop.advance(1s);
  source.close();
  for (int x = 1; x <= 5; ++x) other.emit(-x);
  other.close();
  ASSERT_EQ(out.values().size(), 5u);
  EXPECT_EQ(out.values().back(), std::tuple(5, -5));
}

TEST_F(SourceWithABacklog, StopsAtOnceIfNothingListens) {
  const auto source = five();
  int emitted = 0;
  source.map([&](int x) { return emitted = x; }).rate_limit(1s).slice(0, 3).sink([](int) {});
  source.start();
  loop.advance(500ms);
  source.close();
  EXPECT_EQ(emitted, 3);
}

TEST_F(SourceWithABacklog, CanBeDestroyedWhileCloseWaitsForIt) {
  const auto source = five();
  auto out = source.rate_limit(1s).sink_to_vector();
  source.start();
  loop.advance(500ms);
  bool closed = false;
  source.async_close([&](std::exception_ptr) { closed = true; });
  loop.advance(100ms);
  EXPECT_FALSE(closed);
  source.destroy();
  loop.run();
  EXPECT_TRUE(closed);
  EXPECT_THAT(out.values(), ElementsAre(1, 2));
}

}  // namespace
}  // namespace penstock
