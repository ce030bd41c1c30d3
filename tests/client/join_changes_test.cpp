// Joins after scatter() keep their order when the graph changes while elements wait.
#include <asio/use_future.hpp>
#include <future>

#include "tests/client/destroy_sinks.hpp"
#include "tests/client/join_order_case.hpp"

namespace penstock::join_order {
namespace {

TEST_F(JoinOrder, AStreamThatIsDisconnectedStillDeliversItsWaitingElements) {
  const auto all = held(frames.scatter()).gather().union_with(darks);
  const auto out = all.sink_to_vector();
  frames.emit(1);
  darks.emit(2);
  const std::future<void> closed = darks.async_close(asio::use_future);
  frames.emit(3);  // the loop has taken the end before it
  darks.disconnect(all);
  door.open();
  closed.wait();
  frames.emit(4);
  frames.drain();
  EXPECT_THAT(out.values(), ElementsAre(1, 2, 3, 4));
}

TEST_F(JoinOrder, AnEarlierJoinKeepsItsTurnBeforeTheElementsOfADisconnectedStream) {
  const Stream<int> masks;
  const auto all = held(frames.scatter()).gather().union_with(masks).union_with(darks);
  const auto out = all.sink_to_vector();
  frames.emit(1);
  darks.emit(2);
  masks.emit(3);
  darks.disconnect(all);
  door.open();
  frames.drain();
  EXPECT_THAT(out.values(), ElementsAre(1, 2, 3));
}

TEST_F(JoinOrder, AGraphCanBeDestroyedWhileElementsWait) {
  std::atomic<int> released = 0;
  {
    const Stream<int> source;
    held(source.scatter()).gather().zip_latest(source).sink([](const Pair&) {});
    for (int x = 0; x < 20; ++x) source.emit(x, Token([&released] { ++released; }));
    destroy_sinks(source);
  }
  door.open();
  EXPECT_TRUE(becomes_true([&] { return released == 20; }));
}

TEST_F(JoinOrder, ADiamondInACycleKeepsItsOrderAndEnds) {
  const Stream<int> again;
  frames.connect(again);
  const auto results = again.scatter({.max_in_flight = 2}).map(uneven).gather().combine_latest(again, on_second);
  const auto out = results.sink_to_vector();
  results.map([](const Pair& pair) { return std::get<0>(pair) + 100; })
      .filter([](int x) { return x < 500; })
      .connect(again);
  emit(frames, 100);
  frames.close();
  frames.drain();
  Pairs all = out.values();
  std::ranges::sort(all);
  EXPECT_EQ(all, each_with_itself(500));
}

}  // namespace
}  // namespace penstock::join_order
