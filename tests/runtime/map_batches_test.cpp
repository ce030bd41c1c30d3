#include <algorithm>
#include <memory>

#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

class MapBatches : public ::testing::Test {
 protected:
  // Multiplies by 10, and throws for a batch with a negative number.
  Stream<int> tens(BatchOptions options) {
    return source.map_batches(
        [this](const std::vector<int>& batch) {
          batches.push_back(batch);
          if (failures > 0 && failures-- > 0) throw std::runtime_error("busy");
          std::vector<int> results;
          for (const int x : batch) {
            if (x == -100) throw Unavailable("down");
            if (x < 0) throw std::invalid_argument("negative " + std::to_string(x));
            if (x != 0) results.push_back(10 * x);
          }
          return results;
        },
        options);
  }
  void emit(const std::vector<int>& elements) {
    for (const int x : elements) source.emit(x);
  }
  ErrorPolicy aside() {
    errors.sink([this](const Failure& failure) {
      letters.push_back(failure.node + " " + std::to_string(std::any_cast<int>(failure.element)) + ": " +
                        failure.message());
    });
    return ErrorPolicy::dead_letter(errors);
  }

  VirtualLoop loop;
  Stream<int> source{loop};
  Stream<Failure> errors;
  std::vector<std::vector<int>> batches;
  std::vector<std::string> letters;
  int failures = 0;
};

TEST_F(MapBatches, EmitsSingleResultsInOrder) {
  auto out = tens({.size = 2}).sink_to_vector();
  emit({1, 2, 3, 4, 5});
  EXPECT_THAT(out.values(), ElementsAre(10, 20, 30, 40));
  source.close();
  EXPECT_THAT(out.values(), ElementsAre(10, 20, 30, 40, 50));
  EXPECT_THAT(batches, ElementsAre(ElementsAre(1, 2), ElementsAre(3, 4), ElementsAre(5)));
}

TEST_F(MapBatches, RunsAnIncompleteBatchAfterTheTimeoutOfItsFirstElement) {
  auto out = tens({.size = 3, .timeout = 10s}).sink_to_vector();
  source.emit(1);
  loop.advance(9s);
  source.emit(2);
  EXPECT_THAT(out.values(), IsEmpty());
  loop.advance(1s);
  EXPECT_THAT(out.values(), ElementsAre(10, 20));
  source.emit(3);
  source.drain();
  EXPECT_THAT(out.values(), ElementsAre(10, 20, 30));
}

TEST_F(MapBatches, SplitsABatchUntilOnlyTheBadElementsFail) {
  auto out = tens({.size = 8}).named("tens").on_error(aside()).sink_to_vector();
  emit({1, -2, 3, 4, 5, 6, 0, 8});
  EXPECT_THAT(out.values(), ElementsAre(10, 30, 40, 50, 60, 80));
  EXPECT_THAT(letters, ElementsAre("tens -2: negative -2",
                                   "tens 0: map_batches(): the function returned 0 results for a batch of 1. Return "
                                   "one result for each element"));
  EXPECT_EQ(std::ranges::count(batches, std::vector{3, 4}), 1);
}

TEST_F(MapBatches, RaisesEveryError) {
  auto out = tens({.size = 3}).sink_to_vector();
  emit({-1, 2});
  EXPECT_THAT([&] { source.emit(-3); }, ::testing::ThrowsMessage<std::invalid_argument>("negative -1"));
  EXPECT_THAT([&] { source.drain(); }, ::testing::ThrowsMessage<std::invalid_argument>("negative -3"));
  EXPECT_THAT(out.values(), ElementsAre(20));
}

TEST_F(MapBatches, NeitherSplitsNorSkipsAfterAnOutage) {
  tens({.size = 2}).on_error(ErrorPolicy::skip()).sink([](int) { ADD_FAILURE(); });
  std::vector<bool> done;
  source.emit(1, Token::with_result([&](bool is_done) { done.push_back(is_done); }));
  EXPECT_THROW(source.emit(-100), Unavailable);
  EXPECT_THROW(source.drain(), Unavailable);
  EXPECT_EQ(batches.size(), 1U);
  EXPECT_EQ(done, std::vector{false});
}

TEST_F(MapBatches, RetriesAnElementWhileLaterOnesAndTheEndWait) {
  auto out = tens({.size = 2}).on_error(ErrorPolicy::retry(2, 1s, aside())).partition(10).sink_to_vector();
  failures = 3;  // the batch, and then its first element twice
  for (const int x : {1, 2, -3, 4, 5}) source.async_emit(x, asio::detached);
  source.async_close(asio::detached);
  loop.advance(5s);
  EXPECT_THAT(out.values(), IsEmpty());
  loop.advance(1s);
  EXPECT_THAT(out.values(), ElementsAre(ElementsAre(10, 20, 40, 50)));
  EXPECT_THAT(letters, ElementsAre("map_batches -3: negative -3"));
}

TEST_F(MapBatches, GivesEachResultTheTokenOfItsElement) {
  Tokens tokens;
  tens({.size = 2}).filter([](int x) { return x == 10; }).delay(1s).sink([](int) {});
  source.emit(1, tokens(1));
  source.emit(2, tokens(2));
  EXPECT_THAT(tokens.released(), ElementsAre(2));
  source.drain();
  EXPECT_THAT(tokens.released(), ElementsAre(2, 1));
}

TEST_F(MapBatches, MakesEmitWaitWhileABatchIsDeliveredAfterItsTimeout) {
  auto out = tens({.size = 100, .timeout = 1s}).rate_limit(10s).sink_to_vector();
  emit({1, 2});
  loop.advance(1s);
  const TimePoint before = loop.now();
  source.emit(3);
  EXPECT_EQ(loop.now() - before, 10s);
  source.drain();
  EXPECT_THAT(out.values(), ElementsAre(10, 20, 30));
}

TEST_F(MapBatches, TakesElementsThatCannotBeCopiedAndExtraArguments) {
  const auto are_above = [](const std::vector<std::unique_ptr<int>>& batch, int limit) {
    std::vector<bool> results;
    for (const auto& x : batch) results.push_back(*x >= 0 ? *x > limit : throw std::invalid_argument("negative"));
    return results;
  };
  std::string seen;
  source.map([](int x) { return std::make_unique<int>(x); })
      .map_batches(are_above, {.size = 3}, 5)
      .on_error(ErrorPolicy::skip())
      .sink([&](bool is_above) { seen += is_above ? '+' : '-'; });
  emit({9, -1, 2});
  EXPECT_EQ(seen, "+-");
}

TEST_F(MapBatches, RefusesInvalidOptions) {
  EXPECT_THROW(tens({.size = 0}), Error);
  EXPECT_THROW(tens({.timeout = -1s}), Error);
}

}  // namespace
}  // namespace penstock
