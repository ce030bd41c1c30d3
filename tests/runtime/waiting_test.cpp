// Blocking calls that could wait forever.
#include <asio/io_context.hpp>

#include "penstock/detail/graph/waiter.hpp"
#include "tests/runtime/join_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using ::testing::HasSubstr;

std::string error_of(const std::function<void()>& call) {
  try {
    call();
  } catch (const Error& error) {
    return error.what();
  }
  return "";
}

// Shortens the time after which an emit() that nothing can complete fails.
class InVain {
 public:
  explicit InVain(std::chrono::milliseconds time) { detail::patience.in_vain = time; }
  ~InVain() { detail::patience.in_vain = 2s; }
};

// Each stream emits into the next one, on another loop, and the last one into the first. `emit_into(next)` creates the
// sinks.
template <class EmitInto>
std::string emit_into_ring(std::size_t loops, EmitInto emit_into) {
  std::vector<LoopThread> threads(loops);
  std::vector<Stream<int>> ring;
  for (const auto& thread : threads) ring.emplace_back(thread);
  for (std::size_t i = 0; i < loops; ++i) {
    ring[i].sink(emit_into(ring[(i + 1) % loops]));
  }
  return error_of([&] { ring[0].emit(0); });
}

TEST(Waiting, LoopsThatEmitIntoEachOtherThrowInsteadOfHanging) {
  const auto function = [](const Stream<int>& next) { return [&next](int x) { next.emit(x); }; };
  const auto coroutine = [](const Stream<int>& next) {
    return [&next](int x) -> asio::awaitable<void> {
      next.emit(x);
      co_return;
    };
  };
  EXPECT_THAT(emit_into_ring(2, function), HasSubstr("another event loop, which waits for this one"));
  EXPECT_THAT(emit_into_ring(3, function), HasSubstr("another event loop, which waits for this one"));
  EXPECT_THAT(emit_into_ring(2, coroutine), HasSubstr("another event loop, which waits for this one"));
}

TEST(Waiting, ALoopMayWaitForAnotherOne) {
  const LoopThread one;
  const LoopThread two;
  const Stream<int> a(one);
  const Stream<int> b(two);
  const auto out = b.sink_to_vector();
  a.sink([&](int x) { b.emit(x); });
  for (int x = 0; x < 3; ++x) a.emit(x);
  EXPECT_THAT(out.values(), ElementsAre(0, 1, 2));
}

TEST(Waiting, LoopsMayEmitIntoEachOtherWhenABufferHasTakenTheElement) {
  constexpr int kEmits = 2'000;
  const LoopThread one;
  const LoopThread two;
  const Stream<int> a(one);
  const Stream<int> b(two);
  std::promise<std::string> over;
  const auto emit_into = [&](const Stream<int>& next) {
    return [&](int x) {
      std::string error = x < kEmits ? error_of([&] { next.emit(x + 1); }) : "none";
      if (!error.empty()) over.set_value(std::move(error));
    };
  };
  a.buffer(10).sink(emit_into(b));
  b.buffer(10).sink(emit_into(a));
  a.emit(0);
  auto outcome = over.get_future();
  ASSERT_TRUE(arrives(outcome));
  EXPECT_EQ(outcome.get(), "none");
  a.drain();
  b.drain();
}

TEST(Waiting, AJoinOfAStreamWithALaterPartOfItselfThrowsWhenItIsTooFarAhead) {
  const InVain at_once(0ms);
  const VirtualLoop loop;
  for (const auto& source : {Stream<int>(), Stream<int>(loop)}) {
    const auto pairs = source.zip(source.slice(3), ZipOptions{.maxsize = 2}).sink_to_vector();
    source.emit(0);
    source.emit(1);
    EXPECT_THAT(error_of([&] { source.emit(2); }), HasSubstr("raise maxsize"));
    source.emit(3);  // the third emit() was refused
    EXPECT_THAT(pairs.values(), ElementsAre(tuple(0, 3)));
  }
}

TEST(Waiting, AJoinLetsElementsWaitWhileItsSourceEmitsMore) {
  const InVain at_once(0ms);
  const VirtualLoop loop;
  const Stream<int> source(loop);
  const auto pairs = source.zip(source.slice(3), ZipOptions{.maxsize = 2}).sink_to_vector();
  std::vector<Outcome> outcomes(5);
  for (int x = 0; x < 5; ++x) source.async_emit(x, outcomes[static_cast<std::size_t>(x)].token());
  source.drain();
  EXPECT_THAT(pairs.values(), ElementsAre(tuple(0, 3), tuple(1, 4)));
}

TEST(Waiting, AJoinWaitsForElementsOfItsSourceThatAreDelayed) {
  const VirtualLoop loop;
  const Stream<int> source(loop);
  const auto pairs = source.zip(source.delay(1h), ZipOptions{.maxsize = 1}).sink_to_vector();
  for (int x = 0; x < 3; ++x) source.emit(x);
  source.drain();
  EXPECT_THAT(pairs.values(), ElementsAre(tuple(0, 0), tuple(1, 1), tuple(2, 2)));
}

bool is_even(int x) { return x % 2 == 0; }
bool is_odd(int x) { return !is_even(x); }

TEST(Waiting, AJoinOfOneSourceWaitsForAnEmitThatComesLaterInVirtualTime) {
  const VirtualLoop loop;
  const Stream<int> source(loop);
  const auto pairs = source.filter(is_even).zip(source.filter(is_odd), ZipOptions{.maxsize = 1}).sink_to_vector();
  const auto emit_later = [&]() -> asio::awaitable<void> {
    co_await pass_time(loop, 5s);
    co_await source.async_emit(1);
  };
  asio::co_spawn(loop.executor(), emit_later(), asio::detached);
  source.emit(0);
  source.emit(2);
  EXPECT_EQ(loop.elapsed(), 5s);
  EXPECT_THAT(pairs.values(), ElementsAre(tuple(0, 1)));
}

TEST(Waiting, AJoinOfOneSourceRefusesNothingWhileTuplesComeOut) {
  const InVain soon(20ms);
  asio::io_context io;
  const Stream<int> source(io);
  source.filter(is_even).zip(source.filter(is_odd), ZipOptions{.maxsize = 1}).sink([](const auto&) {});
  std::array<Outcome, 4> outcomes;
  const auto begin = std::chrono::steady_clock::now();
  asio::post(io, [&] {
    for (std::size_t i = 0; i < 4; ++i) source.async_emit(std::array{0, 2, 4, 1}[i], outcomes[i].token());
  });
  while (!outcomes[2].done() && io.run_one_for(kDeadline) > 0) {
  }
  EXPECT_GE(std::chrono::steady_clock::now() - begin, 40ms);  // a tuple was emitted during the first 20 ms
  EXPECT_THAT(outcomes[2].error(), HasSubstr("raise maxsize"));
  EXPECT_EQ(outcomes[1].error(), "");
}

TEST(Waiting, AJoinWithACollectOfTheSameSourceWaitsForFlush) {
  const InVain at_once(0ms);
  asio::io_context io;
  const Stream<int> source(io);
  const auto collected = source.collect();
  const auto pairs = source.zip(collected, ZipOptions{.maxsize = 1}).sink_to_vector();
  std::array<Outcome, 2> outcomes;
  for (Outcome& outcome : outcomes) source.async_emit(7, outcome.token());
  io.poll();
  EXPECT_FALSE(outcomes[1].done());
  collected.async_flush(asio::detached);
  io.restart();
  io.poll();
  EXPECT_TRUE(outcomes[1].done());
  EXPECT_EQ(outcomes[1].error(), "");
  EXPECT_THAT(pairs.values(), ElementsAre(tuple(7, std::vector{7, 7})));
}

TEST(Waiting, VirtualLoopsThatEmitIntoEachOtherThrowBeforeTheStackIsFull) {
  const VirtualLoop one;
  const VirtualLoop two;
  const Stream<int> a(one);
  const Stream<int> b(two);
  a.sink([&](int x) { use_stack([&] { b.emit(x); }); });
  b.sink([&](int x) { use_stack([&] { a.emit(x); }); });
  on_small_stack([&] { EXPECT_THAT(error_of([&] { a.emit(0); }), HasSubstr("the stack is nearly full")); });
}

TEST(Waiting, OnAVirtualLoopAnEmitThrowsWhenNothingIsLeftThatCouldFeedTheJoin) {
  const VirtualLoop loop;
  const Stream<int> a(loop);
  const Stream<int> b(loop);
  const auto pairs = a.zip(b, ZipOptions{.maxsize = 1}).sink_to_vector();
  a.emit(1);
  const InVain at_once(0ms);
  EXPECT_THAT(error_of([&] { a.emit(2); }), HasSubstr("emit into the other input first"));
  b.emit(10);
  EXPECT_THAT(pairs.values(), ElementsAre(tuple(1, 10)));
}

TEST(Waiting, OnAVirtualLoopAnEmitWaitsForAnotherThread) {
  const VirtualLoop loop;
  const Stream<int> source(loop);
  asio::io_context elsewhere;
  const auto out = source
                       .map([&](int x) -> asio::awaitable<int> {
                         co_await asio::post(elsewhere, asio::use_awaitable);
                         co_return x + 1;
                       })
                       .sink_to_vector();
  const auto work = asio::make_work_guard(elsewhere);
  std::thread thread([&] { elsewhere.run(); });
  source.emit(1);
  EXPECT_THAT(out.values(), ElementsAre(2));
  elsewhere.stop();
  thread.join();
}

// Captures the log, with warnings about waiting emits enabled immediately.
class LongWait : public ::testing::Test {
 protected:
  LongWait() { detail::patience.until_log = 1ms; }
  ~LongWait() override {
    set_log_handler({});
    detail::patience.until_log = 10s;
  }

  // Whether the log contains `text` while an emit() on another thread waits. `release` ends the wait.
  static bool logs(const std::string& text, const Stream<int>& source, const std::function<void()>& release) {
    const auto found = std::make_shared<std::promise<void>>();
    set_log_handler([=, first = std::make_shared<std::once_flag>()](LogLevel, std::string_view line) {
      if (line.find(text) != std::string_view::npos) std::call_once(*first, [&] { found->set_value(); });
    });
    std::thread emitter([&] { source.emit(1); });
    const bool logged = arrives(found->get_future());
    release();
    emitter.join();
    return logged;
  }
};

TEST_F(LongWait, IsLoggedWithTheNodeThatBlocks) {
  const LoopThread loop;
  Stream<int> orders(loop);
  const Stream<int> prices(loop);
  orders.named("orders").zip(prices, ZipOptions{.maxsize = 1}).named("pairs").sink([](const auto&) {});
  orders.emit(0);
  EXPECT_TRUE(logs("emit() of 'orders' has been waiting for 0 s: 'pairs' waits for its other inputs", orders, [&] {
    for (int x = 0; x < 2; ++x) prices.emit(x);
  }));
}

TEST_F(LongWait, OnAVirtualLoopEndsWhenAnotherThreadFeedsASource) {
  const InVain at_once(0ms);
  const VirtualLoop loop;
  const auto queue = std::make_shared<Queue<int>>(10);
  const Stream<int> a(loop);
  const auto pairs = a.zip(from_queue(queue, {.loop = loop}), ZipOptions{.maxsize = 1}).sink_to_vector();
  pairs.start();
  a.emit(1);
  EXPECT_TRUE(logs("waits for its other inputs", a, [&] { queue->push(10); }));
  EXPECT_THAT(pairs.values(), ElementsAre(tuple(1, 10)));
}

// Stores the last element, and tells the log so.
class Keeps : public detail::Operator<Keeps, int, int> {
 public:
  Keeps(detail::NodeContext context, const char* where, detail::Delivery& kept)
      : Operator(std::move(context), "node"), where_(where), kept_(kept) {}
  void receive(int, detail::Delivery& delivery) { kept_ = delivery.hold(); }
  Holdup holdup() const override { return {.why = where_}; }

 private:
  const char* const where_;
  detail::Delivery& kept_;
};

TEST_F(LongWait, IsLoggedWithoutAskingNodesOfOtherThreads) {
  const VirtualLoop elsewhere;
  detail::Delivery kept;
  detail::Delivery never;
  const Stream<int> source;
  const auto& here = source.attach<Keeps>("keeps it here", kept);
  const detail::NodeContext context{here.graph(), detail::Shared(new detail::LoopDomain)};
  context.domain->set(LoopRef(elsewhere).get());
  detail::make_node<Keeps>(context, "keeps it elsewhere", never);
  EXPECT_TRUE(logs("0 s: 'node' keeps it here", source, [&] { kept = {}; }));
}

TEST_F(LongWait, IsLoggedWhenNoThreadRunsTheLoop) {
  asio::io_context io;
  const Stream<int> source(io);
  source.sink([](int) {});
  EXPECT_TRUE(logs("no thread runs it", source, [&] { io.run(); }));
}

TEST_F(LongWait, IsLoggedWhenAFunctionDoesNotReturn) {
  const LoopThread loop;
  const Stream<int> source(loop);
  std::promise<void> returns;
  source.sink([&](int) { returns.get_future().wait(); });
  EXPECT_TRUE(logs("a function of the graph has not returned", source, [&] { returns.set_value(); }));
}

}  // namespace
}  // namespace penstock
