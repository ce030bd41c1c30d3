// Joins after scatter() take their elements in the order of a local graph, without losing parallelism or back-pressure.
#include <asio/use_future.hpp>
#include <atomic>
#include <fstream>
#include <future>
#include <penstock/event_time.hpp>
#include <penstock/formats.hpp>
#include <ranges>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "tests/client/join_order_case.hpp"
#include "tests/runtime/temp_folder.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::join_order {
namespace {

int unless_two(int x) { return x == 2 ? throw std::runtime_error("two is bad") : x; }
int sum_of(int a, int b) { return a + b; }

// ---- the order

TEST_F(JoinOrder, FramesWaitForTheDarkFrameThatCameBeforeThem) {
  const auto out = frames.scatter().combine_latest(held(darks.scatter()), on_first).gather().sink_to_vector();
  darks.emit(100);
  emit(frames, 2);
  darks.emit(200);
  frames.emit(2);
  door.open();
  frames.drain();
  EXPECT_EQ(out.values(), (Pairs{{0, 100}, {1, 100}, {2, 200}}));
}

TEST_F(JoinOrder, TheTasksOfADiamondRunAtTheSameTime) {
  const auto scattered = frames.scatter();
  const auto out = held(scattered).combine_latest(scattered, on_second).gather().sink_to_vector();
  emit(frames, 10);
  EXPECT_TRUE(becomes_true([] { return tasks_begun == 4; }));
  door.open();
  frames.drain();
  EXPECT_EQ(out.values(), each_with_itself(10));
}

TEST_F(JoinOrder, ALocalJoinAfterGatherKeepsTheOrderAndLetsTasksRunAtTheSameTime) {
  const auto out = held(frames.scatter()).gather().combine_latest(frames, on_second).sink_to_vector();
  emit(frames, 10);
  EXPECT_TRUE(becomes_true([] { return tasks_begun == 4; }));
  door.open();
  frames.drain();
  EXPECT_EQ(out.values(), each_with_itself(10));
}

TEST_F(JoinOrder, TheBranchThatWasConnectedFirstComesFirst) {
  const auto scattered = frames.scatter();
  const auto first = held(scattered);
  const auto out = first.zip_latest(scattered).gather().sink_to_vector();
  emit(frames, 3);
  door.open();
  frames.drain();
  EXPECT_EQ(out.values(), (Pairs{{0, 0}, {1, 0}, {2, 1}}));
}

TEST_F(JoinOrder, BranchesBeforeAndAfterGatherTakeTurnsInTheOrderOfTheirConnection) {
  const auto all_of = [](const auto& numbers) {
    const auto results = numbers.gather();
    const auto first = results.map(sum_of, 100);
    const auto second = numbers.map(sum_of, 200).gather();
    const auto third = results.map(sum_of, 300);
    return third.union_with(second, first).sink_to_vector();
  };
  const auto local = all_of(frames);
  const auto remote = all_of(held(frames.scatter()));
  emit(frames, 2);
  door.open();
  frames.drain();
  EXPECT_THAT(local.values(), ElementsAre(100, 200, 300, 101, 201, 301));
  EXPECT_EQ(remote.values(), local.values());
}

TEST_F(JoinOrder, AStreamThatIsJoinedWithItselfFeedsTheFirstInputFirst) {
  const auto scattered = frames.scatter();
  const auto out = scattered.combine_latest(scattered).gather().sink_to_vector();
  emit(frames, 2);
  frames.drain();
  EXPECT_EQ(out.values(), (Pairs{{0, 0}, {1, 0}, {1, 1}}));
}

TEST_F(JoinOrder, AUnionOfTwoScattersAlternatesAlthoughOneHasASlowRunningValue) {
  const auto sums = held(frames.scatter()).accumulate(sum_of, 100);
  const auto out = frames.scatter().union_with(sums).gather().sink_to_vector();
  emit(frames, 3);
  door.open();
  frames.drain();
  EXPECT_THAT(out.values(), ElementsAre(100, 0, 101, 1, 103, 2));
}

TEST_F(JoinOrder, ALookUpFindsTheRowsThatWereEmittedBeforeItsElement) {
  const auto key = [](int x) { return x % 10; };
  const auto found = frames.scatter().look_up(held(darks.scatter())).by(key, key);
  const auto out = found.map([](const auto& pair) { return pair.second.value_or(-1); }).gather().sink_to_vector();
  frames.emit(1);
  darks.emit(11);
  frames.emit(1);
  darks.emit(21);
  door.open();
  frames.drain();
  EXPECT_THAT(out.values(), ElementsAre(-1, 11));
}

TEST_F(JoinOrder, ATableIsNotLoadedWhileItsRowsWaitBehindElementsOnWorkers) {
  const LoopThread loop;
  const Stream<int> keys(loop);
  const auto rows = from_iterable(std::views::iota(0, 500), {.loop = loop});
  const auto found = held(keys.scatter()).look_up(rows).by(std::identity(), std::identity());
  const auto out = found.gather().map([](const auto& pair) { return pair.second.value_or(-1); }).sink_to_vector();
  std::atomic<int> emitted = 0;
  rows.sink([&emitted](int) { ++emitted; });
  keys.emit(499);
  rows.start();
  EXPECT_EQ(emitted_at_most(emitted, 500), 500);
  door.open();
  keys.drain();
  EXPECT_THAT(out.values(), ElementsAre(499));
}

TEST_F(JoinOrder, AJoinInEventTimeGivesItsPairsInTheLocalOrder) {
  const auto time_of = [](int x) { return EventTime(std::chrono::seconds(x)); };
  const auto one_key = [](int) { return 0; };
  const auto pairs_of = [&](const Stream<int>& left) {
    return left.event_time(time_of)
        .interval_join(frames.event_time(time_of), -2s, 2s)
        .by(one_key, one_key)
        .sink_to_vector();
  };
  const auto remote = pairs_of(held(frames.scatter()).gather());
  const auto local = pairs_of(frames);
  emit(frames, 20);
  door.open();
  frames.close();
  EXPECT_EQ(local.values().size(), 94);
  EXPECT_EQ(remote.values(), local.values());
}

TEST_F(JoinOrder, EachThreadsElementsKeepTheirOrderAndNoneIsLost) {
  const auto out =
      frames.scatter().map(uneven).union_with(darks.scatter().map(std::negate<int>())).gather().sink_to_vector();
  {
    const std::jthread other([this] { emit(darks, 2000); });
    emit(frames, 2000);
  }
  frames.drain();
  std::vector<int> all = out.values();
  std::erase(all, 0);
  const auto negative = std::ranges::stable_partition(all, [](int x) { return x > 0; });
  EXPECT_TRUE(std::ranges::equal(std::ranges::subrange(all.begin(), negative.begin()), std::views::iota(1, 2000)));
  EXPECT_TRUE(std::ranges::equal(negative | std::views::transform(std::negate<int>()), std::views::iota(1, 2000)));
}

TEST_F(JoinOrder, FlushWaitsForTheElementsOnWorkers) {
  const auto remote = frames.scatter().map(uneven).collect();
  const auto local = frames.scatter().map(uneven).gather().collect();
  const auto out = remote.gather().union_with(local).map(&std::vector<int>::size).sink_to_vector();
  emit(frames, 30);
  remote.flush();
  local.flush();
  frames.drain();
  EXPECT_THAT(out.values(), ElementsAre(30, 30));
}

TEST_F(JoinOrder, ResetAppliesAfterTheElementsThatWaitInEarlierNodes) {
  const auto sums = frames.scatter().map(uneven).unique().accumulate(sum_of, 0);
  const auto out = sums.gather().sink_to_vector();
  emit(frames, 4);
  sums.reset(100);
  frames.emit(4);
  frames.drain();
  EXPECT_THAT(out.values(), ElementsAre(0, 1, 3, 6, 104));
}

// ---- waiting

TEST_F(JoinOrder, AnIdleInputDelaysNothing) {
  const auto out = frames.scatter().map(uneven).union_with(held(darks.scatter())).gather().sink_to_vector();
  emit(frames, 100);
  EXPECT_TRUE(becomes_true([&] { return out.values().size() == 100; }));
}

TEST_F(JoinOrder, ABranchBesideTheJoinDoesNotWaitForIt) {
  const auto scattered = frames.scatter();
  held(scattered).combine_latest(scattered).gather();
  const auto preview = frames.sink_to_vector();
  emit(frames, 10);
  EXPECT_EQ(preview.values().size(), 10);
  door.open();
  frames.drain();
}

TEST_F(JoinOrder, AnotherOrderOfGatherDoesNotWaitForASlowTask) {
  const auto first_is_slow = [](int x, const std::string& name) { return x == 0 ? when_open(x, name) : x; };
  const auto results = frames.scatter().map(first_is_slow, door.name()).gather({.order = Order::kCompletion});
  const auto out = results.union_with(darks).sink_to_vector();
  emit(frames, 2);
  darks.emit(7);
  EXPECT_TRUE(becomes_true([&] { return out.values().size() == 2; }));
  door.open();
  frames.drain();
  EXPECT_EQ(out.values().back(), 0);
}

TEST_F(JoinOrder, ASourceWaitsWhileTooManyOfItsElementsWaitForASlowTask) {
  std::atomic<int> emitted = 0;
  const auto numbers = from_iterable(std::views::iota(0, 5000));
  const Stream<int> slow;
  numbers.sink([&emitted](int) { ++emitted; });
  const auto out = numbers.zip_latest(held(slow.scatter()).gather()).sink_to_vector();
  slow.emit(7);
  numbers.start();
  EXPECT_EQ(emitted_at_most(emitted, 1025), 1025);
  door.open();
  EXPECT_TRUE(becomes_true([&] { return out.values().size() == 5000; }));
}

TEST_F(JoinOrder, DroppedElementsFreeTheirSlots) {
  const auto out = frames.scatter({.max_in_flight = 1})
                       .combine_latest(darks.scatter({.max_in_flight = 1}))
                       .gather()
                       .sink_to_vector();
  emit(frames, 100);
  darks.emit(7);
  frames.drain();
  EXPECT_EQ(out.values(), (Pairs{{99, 7}}));
}

TEST_F(JoinOrder, AZipOfABranchThatSkipsElementsEnds) {
  const auto scattered = frames.scatter({.max_in_flight = 1});
  const auto out = scattered.zip(scattered.map(uneven).slice(5)).gather().sink_to_vector();
  emit(frames, 8);
  frames.close();
  EXPECT_EQ(out.values(), (Pairs{{0, 5}, {1, 6}, {2, 7}}));
}

TEST_F(JoinOrder, AnInputOfAZipThatIsAheadWaitsWithoutHoldingItsPartnersBack) {
  const auto scattered = frames.scatter({.max_in_flight = 4});
  const auto masks = scattered.map(uneven).combine_latest(scattered, on_second).starmap(std::minus<int>());
  const auto out = masks.zip(darks.scatter({.max_in_flight = 1}), {.maxsize = 2}).gather().sink_to_vector();
  std::atomic<int> emitted = 0;
  const std::jthread ahead([&] {
    for (int x = 0; x < 200; ++x, ++emitted) frames.emit(x);
  });
  EXPECT_LE(emitted_at_most(emitted, 3), 60);
  emit(darks, 200);
  EXPECT_TRUE(becomes_true([&] { return out.values().size() == 200; }));
  EXPECT_TRUE(std::ranges::all_of(out.values(), [](const Pair& pair) { return std::get<0>(pair) == 0; }));
}

TEST_F(JoinOrder, AnInputOfAZipAlsoWaitsIfItsSourceHasALocalBranch) {
  const auto scattered = frames.scatter({.max_in_flight = 4});
  std::atomic<int> emitted = 0;
  frames.sink([&emitted](int) { ++emitted; });
  const auto out = scattered.map(uneven).zip(darks.scatter(), {.maxsize = 2}).gather().sink_to_vector();
  const std::jthread ahead([&] { emit(frames, 200); });
  EXPECT_LE(emitted_at_most(emitted, 3), 60);
  emit(darks, 200);
  EXPECT_TRUE(becomes_true([&] { return out.values().size() == 200; }));
}

TEST_F(JoinOrder, AZipStopsOnlyTheSourceWhoseElementsWaitForPartners) {
  const auto dark_frames = darks.scatter({.max_in_flight = 2});
  const auto corrected = frames.scatter({.max_in_flight = 2}).combine_latest(dark_frames, on_first).starmap(sum_of);
  const auto good = dark_frames.filter([](int x) { return x >= 20; });
  const auto out = corrected.zip_latest(good, ZipOptions{.maxsize = 2}).gather().sink_to_vector();
  darks.emit(0);
  std::atomic<int> emitted = 0;
  const std::jthread ahead([&] {
    for (int x = 0; x < 200; ++x, ++emitted) frames.emit(x);
  });
  EXPECT_LE(emitted_at_most(emitted, 3), 60);
  emit(darks, 21);
  EXPECT_TRUE(becomes_true([&] { return out.values().size() == 200; }));
}

TEST_F(JoinOrder, ElementsFailIfOnlyTheirStoppedSourceCouldGiveThemPartners) {
  const auto scattered = frames.scatter({.max_in_flight = 4});
  const auto late = scattered.filter([](int x) { return x == 1000; });
  scattered.map(uneven).zip_latest(late, ZipOptions{.maxsize = 2}).gather().sink_to_vector();
  std::atomic<bool> is_refused = false;
  frames.set_error_handler([&is_refused](const std::exception_ptr& error) {
    is_refused = Failure{error, ""}.message().find("would wait forever") != std::string::npos;
  });
  for (int x = 0; x < 100 && !is_refused; ++x) frames.emit(x);
  EXPECT_TRUE(is_refused);
  EXPECT_THROW(frames.drain(), Error);
}

TEST_F(JoinOrder, ASourceWaitsWhileTooManyOfItsWatermarksWaitForASlowTask) {
  constexpr int kCount = 100'000;
  const auto timed = [](const Stream<int>& numbers) {
    return numbers.event_time([](int x) { return EventTime(std::chrono::seconds(x)); });
  };
  const auto none = timed(frames).filter([](int) { return false; }).scatter();
  const auto out =
      none.union_with(held(timed(darks).scatter()).filter([](int) { return true; })).gather().sink_to_vector();
  darks.emit(7);
  std::atomic<int> emitted = 0;
  const std::jthread ahead([&] {
    for (int x = 0; x < kCount; ++x, ++emitted) frames.emit(x);
  });
  EXPECT_LT(emitted_at_most(emitted, 65'536), kCount);
  door.open();
  EXPECT_TRUE(becomes_true([&] { return emitted == kCount; }));
}

TEST_F(JoinOrder, AZipOfTwoRunningSourcesEndsWithAnyLimits) {
  for (const std::size_t limit : {1U, 3U, 0U}) {
    const LoopThread loop;
    const auto a = from_iterable(std::views::iota(0, 500), {.loop = loop});
    const auto b = from_iterable(std::views::iota(0, 500), {.loop = loop});
    const auto out = a.scatter({.max_in_flight = limit}).map(uneven).gather().zip(b, {.maxsize = 1}).sink_to_vector();
    EXPECT_EQ(run(a, b), 0);
    EXPECT_EQ(out.values(), each_with_itself(500));
  }
}

TEST_F(JoinOrder, ResultsContinueAfterBackPressure) {
  const auto scattered = frames.scatter({.max_in_flight = 50});
  const auto pairs = scattered.map(uneven).gather().combine_latest(frames, on_second);
  const auto out = pairs.rate_limit(200us).sink_to_vector();
  emit(frames, 300);
  frames.drain();
  EXPECT_EQ(out.values(), each_with_itself(300));
}

// ---- errors

TEST_F(JoinOrder, AnErrorBeforeADiamondArrivesOnce) {
  const Stream<Failure> errors;
  const auto failures = errors.sink_to_vector();
  const auto common = frames.scatter().map(unless_two);
  const auto out = common.map(uneven).zip(common).gather().on_error(ErrorPolicy::dead_letter(errors)).sink_to_vector();
  emit(frames, 4);
  frames.drain();
  EXPECT_EQ(out.values(), (Pairs{{0, 0}, {1, 1}, {3, 3}}));
  ASSERT_EQ(failures.values().size(), 1);
  EXPECT_EQ(std::any_cast<int>(failures.values().front().element), 2);
}

TEST_F(JoinOrder, AnErrorBeforeTwoGathersIsOneLineOfTheirDeadLetterFile) {
  const TempFolder folder;
  const auto common = frames.scatter().map(unless_two);
  common.gather().on_error(dead_letter_file(folder / "errors.jsonl"));
  common.map(uneven).gather().on_error(dead_letter_file(folder / "errors.jsonl"));
  emit(frames, 4);
  frames.close();
  std::ifstream file(folder / "errors.jsonl");
  EXPECT_EQ(std::count(std::istreambuf_iterator(file), {}, '\n'), 1);
}

TEST_F(JoinOrder, AFailedElementHasNoNumberInASlice) {
  const auto out = frames.scatter().map(unless_two).slice(0, 4).gather().on_error(ErrorPolicy::skip()).sink_to_vector();
  emit(frames, 8);
  frames.drain();
  EXPECT_THAT(out.values(), ElementsAre(0, 1, 3, 4));
}

// ---- handles

auto joins_of_derived_handles(const auto& numbers) {
  const auto sums = numbers.accumulate(sum_of, 0);
  const auto counts = numbers.event_time([](int x) { return EventTime(std::chrono::seconds(x)); }).tumbling(2s).count();
  const auto all = numbers.collect();
  const auto routed = numbers.exchange();
  return penstock::zip(numbers.union_with(sums, routed), sums, {.maxsize = 100})
      .combine_latest(counts, all)
      .zip_latest(sums)
      .look_up(sums)
      .by([](const auto& parts) { return std::get<1>(parts); }, std::identity())
      .map([](const auto& found) {
        return std::get<0>(std::get<0>(std::get<0>(found.first))) + found.second.value_or(0);
      })
      .gather();
}

TEST_F(JoinOrder, HandlesThatDeriveFromAStreamCanBeJoined) {
  const auto local = joins_of_derived_handles(frames).sink_to_vector();
  const auto remote = joins_of_derived_handles(frames.scatter()).sink_to_vector();
  emit(frames, 6);
  frames.close();
  frames.drain();
  EXPECT_FALSE(local.values().empty());
  EXPECT_EQ(remote.values(), local.values());
}

}  // namespace
}  // namespace penstock::join_order
