// keyed_accumulate() with so quick a function that many keys share a task. Each key must behave as if it ran alone.
#include <gtest/gtest.h>

#include <atomic>
#include <csignal>
#include <map>
#include <numeric>
#include <penstock/key_states.hpp>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tests/client/becomes_true.hpp"
#include "tests/client/door.hpp"

namespace penstock {
namespace {

struct FragileSum {
  int sum = 0;
};
constexpr int kUnreadableSum = 1'000'000;

}  // namespace

template <>
struct Codec<FragileSum> {
  static void encode(const FragileSum& state, std::string& out) { penstock::encode(state.sum, out); }
  static bool decode(Decoder& in, FragileSum& out) {
    return in.read(out.sum) && (out.sum < kUnreadableSum || in.fail("unreadable"));
  }
  static std::string signature() { return "fragile"; }
};

namespace {

struct KeyedRuns : ::testing::Test {
  using Counts = std::pair<int, int>;

  static Client threads() {
    return Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 2, .dashboard = false});
  }
  // Shows the client that the tasks are short. These elements are negative.
  void warm_up() const {
    for (int round = 0; round < 4; ++round) {
      emit(-500, 0);
      source.drain();
    }
  }
  void emit(int from, int end) const {
    for (int x = from; x < end; ++x) source.emit(x);
  }
  static int key_of(int x) { return (x % 50 + 50) % 50; }
  static int count_real(int count, int x) { return count + (x >= 0 ? 1 : 0); }
  static bool is_real(const Counts& counts) { return counts.second > 0; }

  Stream<int> source;
};

std::string text_key_of(int x, int keys) {
  return std::string(static_cast<std::size_t>(x % keys % 40), 'k') + std::to_string(x % 3 == 0 ? 0 : x % keys);
}
int fails_at_multiples_of_499(int x) { return x % 499 == 7 ? throw std::runtime_error("map") : x; }
long mixed_or_failure(long state, int x) {
  return x % 701 == 3 ? throw std::runtime_error("state") : (state * 31 + x) % 1'000'003;
}

TEST_F(KeyedRuns, TheApplicationReadsStatesThatAreAtLeastAsNewAsTheResults) {
  const Client client = threads();
  const auto counts = source.scatter(client).keyed_accumulate(key_of, count_real, 0);
  const auto states = states_of<int, int>(counts);
  counts.gather().sink([&](const Counts& result) { EXPECT_GE(states.get(result.first), result.second); });
  emit(0, 1000);
  source.close();
  EXPECT_EQ(states.get(7), 20);
  EXPECT_EQ(states.get(50), std::nullopt);
  EXPECT_EQ(states.keys().size(), 50U);
  EXPECT_THROW((states_of<int, float>(counts)), Error);
}

TEST_F(KeyedRuns, GiveTheLocalResultsForFewAndManyKeysAlsoIfElementsFailOrAreDropped) {
  const Client client = threads();
  for (const int keys : {1, 7, 1000, 100'000}) {
    const auto key = [keys](int x) { return x % 997 == 5 ? throw std::runtime_error("key") : text_key_of(x, keys); };
    const auto is_kept = [](int x) { return x % 11 != 0 && x / 100 != 77; };
    const Stream<int> numbers;
    const Stream<Failure> dead;
    const auto failed = dead.map([](const Failure& failure) { return std::any_cast<int>(failure.element); });
    const auto remote_failures = failed.sink_to_vector();
    const auto remote = numbers.scatter(client)
                            .filter(is_kept)
                            .map(fails_at_multiples_of_499)
                            .keyed_accumulate(key, mixed_or_failure, 1L)
                            .gather()
                            .on_error(ErrorPolicy::dead_letter(dead))
                            .sink_to_vector();
    std::map<std::string, long> states;
    std::vector<std::pair<std::string, long>> expected;
    std::vector<int> failures;
    for (int x = 0; x < 12'000; ++x) {
      numbers.emit(x);
      if (!is_kept(x)) continue;
      try {
        auto& [its_key, state] = *states.try_emplace(key(fails_at_multiples_of_499(x)), 1).first;
        expected.emplace_back(its_key, state = mixed_or_failure(state, x));
      } catch (const std::runtime_error&) {
        failures.push_back(x);
      }
    }
    numbers.drain();
    EXPECT_TRUE(remote.values() == expected) << keys;
    EXPECT_EQ(remote_failures.values(), failures);
  }
}

int count_at_door(int count, int x, const std::string& door) {
  return x == 0 && !wait_at(door) ? -1 : count + (x >= 0 ? 1 : 0);
}

TEST_F(KeyedRuns, AKeyThatBecomesSlowHoldsUpNoOtherKeyOfItsRuns) {
  for (const Order order : {Order::kCompletion, Order::kKey}) {
    source = Stream<int>();
    const Client client = threads();
    const Door door;
    const auto out = source.scatter_by(key_of, client, {.max_in_flight = 10'000})
                         .keyed_accumulate(key_of, count_at_door, 0, {}, door.name())
                         .gather({.order = order})
                         .filter(is_real)
                         .sink_to_vector();
    warm_up();
    source.emit(0);
    ASSERT_TRUE(door.is_reached());
    emit(1, 2000);
    EXPECT_TRUE(becomes_true([&] { return out.values().size() == 2000 - 40; }));
    door.open();
    source.drain();
    ASSERT_EQ(out.values().size(), 2000U);
    EXPECT_EQ(out.values().back(), Counts(0, 40));
  }
}

std::atomic<int> keys_that_run = 0;  // the workers are threads
bool meets_other_keys(bool /*state*/, int /*x*/) {
  ++keys_that_run;
  return becomes_true([] { return keys_that_run >= 4; });
}

TEST_F(KeyedRuns, KeysOfOneRunBeginAtTheSameTime) {
  keys_that_run = 0;
  const Client client =
      Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 2, .threads = 2, .dashboard = false});
  const auto out = source.scatter(client)
                       .map([](int) {
                         std::vector<int> all(32);
                         std::iota(all.begin(), all.end(), 0);
                         return all;
                       })
                       .flatten()
                       .keyed_accumulate(key_of, meets_other_keys, false)
                       .gather()
                       .filter([](const std::pair<int, bool>& met) { return met.second; })
                       .sink_to_vector();
  source.emit(0);
  source.drain();
  EXPECT_EQ(out.values().size(), 32U);
}

int count_with_pauses(int count, int x) {
  if (x >= 0 && x % 500 < 3) std::this_thread::sleep_for(detail::kLongestKeyedBatch);
  return count + (x >= 0 ? 1 : 0);
}

TEST_F(KeyedRuns, TheKeysAfterASlowOneRunOnceInALaterTask) {
  const auto out = source.scatter(threads())
                       .keyed_accumulate(key_of, count_with_pauses, 0)
                       .gather()
                       .filter(is_real)
                       .sink_to_vector();
  warm_up();
  emit(0, 2000);
  source.drain();
  std::vector<Counts> expected;
  for (int x = 0; x < 2000; ++x) expected.emplace_back(key_of(x), x / 50 + 1);
  EXPECT_EQ(out.values(), expected);
}

int count_unless_307(int count, int x) { return x == 307 ? raise(SIGKILL) : count + (x >= 0 ? 1 : 0); }

TEST_F(KeyedRuns, AnElementThatKillsItsWorkersHarmsNoOtherKey) {
  const Stream<Failure> dead;
  const auto lost =
      dead.map([](const Failure& failure) { return std::any_cast<int>(failure.element); }).sink_to_vector();
  const auto out = source.scatter(Client::local({.workers = 2, .dashboard = false}))
                       .keyed_accumulate(key_of, count_unless_307, 0)
                       .gather()
                       .on_error(ErrorPolicy::dead_letter(dead))
                       .filter(is_real)
                       .sink_to_vector();
  warm_up();
  emit(0, 600);
  source.drain();
  std::vector<Counts> expected;
  for (int x = 0; x < 600; ++x) {
    if (x != 307) expected.emplace_back(key_of(x), x / 50 + (key_of(x) == 7 && x > 307 ? 0 : 1));
  }
  EXPECT_EQ(out.values(), expected);
  EXPECT_EQ(lost.values(), std::vector{307});
}

TEST_F(KeyedRuns, AllNodesWithStateStayOnTheWorkerOfTheirLastTask) {
  const auto expect_one_worker = [](const auto& add_node) {
    const Stream<int> numbers;
    const auto workers = add_node(numbers.scatter(threads())).sink_to_vector();
    for (int x = 0; x < 10; ++x) {
      numbers.emit(0);
      numbers.drain();
    }
    ASSERT_EQ(workers.values().size(), 10U);
    EXPECT_EQ(workers.values(), std::vector(10, workers.values().front()));
  };
  const auto fold = +[](const std::string& /*state*/, int /*x*/) -> std::string { return this_task::worker(); };
  const auto step = +[](int& /*state*/, const int& /*x*/) -> std::string { return this_task::worker(); };
  expect_one_worker([&](const auto& numbers) { return numbers.accumulate(fold, std::string()).gather(); });
  expect_one_worker(
      [&](const auto& numbers) { return numbers.keyed_accumulate(key_of, fold, std::string()).gather(); });
  expect_one_worker([&](const auto& numbers) { return numbers.keyed_process(key_of, 0, step).gather(); });
}

std::pair<FragileSum, int> add_fragile(const FragileSum& state, int x) {
  return {{state.sum + (x == 7 ? kUnreadableSum : 0)}, x};
}

TEST_F(KeyedRuns, AStateThatCannotBeDecodedFailsOnlyItsKey) {
  const auto out = source.scatter(threads())
                       .keyed_accumulate(key_of, add_fragile, FragileSum(), returns_state)
                       .gather()
                       .filter([](const Counts& result) { return result.second >= 50; })
                       .sink_to_vector();
  warm_up();
  emit(0, 50);
  source.drain();
  emit(50, 100);
  EXPECT_THROW(source.drain(), BadArguments);
  std::vector<Counts> expected;
  for (int x = 50; x < 100; ++x) {
    if (x != 57) expected.emplace_back(key_of(x), x);
  }
  EXPECT_EQ(out.values(), expected);
}

TEST_F(KeyedRuns, EvictTheKeyWhoseLastElementIsTheOldest) {
  const Stream<std::vector<int>> runs;
  const auto out = runs.scatter(threads())
                       .flatten()
                       .keyed_accumulate(key_of, count_real, 0, {.max_keys = 3})
                       .gather()
                       .sink_to_vector();
  std::vector<int> run(20, 2);
  run.front() = run.back() = 1;
  run[1] = 3;
  for (const std::vector<int>& each : {run, {4}, {1, 2}, {3}}) {
    runs.emit(each);
    runs.drain();
  }
  const std::vector<Counts> all = out.values();
  EXPECT_EQ(std::vector(all.begin() + 20, all.end()), (std::vector<Counts>{{4, 1}, {1, 3}, {2, 18}, {3, 1}}));
}

std::pair<int, std::string> count_and_text(int count, int x) {
  return {count + 1, std::string(x >= 0 ? 20'000 + static_cast<std::size_t>(x) : 0, 'x')};
}

TEST_F(KeyedRuns, PassOnResultsThatAreSuddenlyLarge) {
  const auto out = source.scatter(threads())
                       .keyed_accumulate(key_of, count_and_text, 0, returns_state)
                       .map([](const std::pair<int, std::string>& result) { return result.second.size(); })
                       .gather()
                       .filter([](std::size_t size) { return size > 0; })
                       .sink_to_vector();
  warm_up();
  emit(0, 1500);
  source.drain();
  std::vector<std::size_t> expected(1500);
  std::iota(expected.begin(), expected.end(), 20'000);
  EXPECT_EQ(out.values(), expected);
}

TEST_F(KeyedRuns, KeepEachTokenUntilItsResultWasDelivered) {
  std::atomic<int> released = 0;
  int delivered = 0;
  int early = 0;
  source.scatter(threads()).keyed_accumulate(key_of, count_real, 0).gather().filter(is_real).sink([&](const Counts&) {
    early += released != delivered++ ? 1 : 0;
  });
  warm_up();
  for (int x = 0; x < 3000; ++x) source.emit(x, Token([&] { ++released; }));
  source.drain();
  EXPECT_EQ(early, 0);
  EXPECT_EQ(released, 3000);
}

TEST_F(KeyedRuns, GoRoundACycle) {
  const auto counts = source.scatter(threads()).keyed_accumulate(key_of, count_real, 0).gather();
  counts.filter([](const Counts& count) { return count.second < 30; }).pluck<0>().connect(source);
  const auto out = counts.sink_to_vector();
  emit(0, 50);
  source.drain();
  EXPECT_EQ(out.values().size(), 50U * 30);
}

}  // namespace
}  // namespace penstock
