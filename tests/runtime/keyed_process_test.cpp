// Tests keyed_process() without event time, and states_of().
#include <atomic>
#include <future>
#include <latch>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "penstock/detail/graph/waiter.hpp"
#include "penstock/key_states.hpp"
#include "tests/runtime/stream_support.hpp"

namespace penstock::testing {
namespace {

struct KeyedSteps : ::testing::Test {
  static int last_digit(int number) { return number % 10; }

  // Emits the sum of each key, and forgets one that has reached 100.
  static Stream<int> sums(const Stream<int>& in, const KeyedProcessOptions& options = {}) {
    const auto add = [](int& sum, int number, auto& context) {
      sum += number;
      if (sum >= 100) context.forget();
      if (number == 999) throw Error("too large");
      return sum;
    };
    return in.keyed_process(last_digit, 0, add, options);
  }
  void emit(std::initializer_list<int> all) const {
    for (const int number : all) numbers.emit(number);
  }

  Stream<int> numbers;
};

TEST_F(KeyedSteps, UpdatesAnOrderBookWithoutCopyingIt) {
  struct Offer {
    std::string product;
    int price;
    int size;
  };
  using Book = std::map<int, int>;
  const Stream<Offer> offers;
  std::vector<const int*> addresses;
  const auto best = offers.keyed_process(&Offer::product, Book{{99, 1}}, [&](Book& book, const Offer& offer) {
    book[offer.price] = offer.size;
    if (offer.size == 0) book.erase(offer.price);
    addresses.push_back(&book[99]);
    return book.begin()->first;
  });
  const auto seen = best.sink_to_vector();
  for (const Offer& offer : {Offer{"tea", 7, 1}, {"tea", 5, 2}, {"oil", 8, 1}, {"tea", 5, 0}}) offers.emit(offer);
  EXPECT_THAT(seen.values(), ElementsAre(7, 5, 8, 7));
  EXPECT_EQ(addresses.front(), addresses.back());
  EXPECT_EQ((states_of<std::string, Book>(best).get("tea", [](const Book& book) { return book.size(); })), 2U);
}

TEST_F(KeyedSteps, EmitsAnyNumberOfResultsThatCannotBeCopied) {
  std::vector<int> seen;
  const auto repeat = [](int& count, int /*number*/, auto& context) {
    for (int i = count++; i > 0; --i) context.emit(std::make_unique<int>(context.key()));
  };
  numbers.keyed_process<std::unique_ptr<int>>(last_digit, 0, repeat, {.max_keys = 2}).sink([&](const auto& key) {
    seen.push_back(*key);
  });
  emit({1, 2, 11, 12, 21});
  EXPECT_THAT(seen, ElementsAre(1, 2, 1, 1));
}

TEST_F(KeyedSteps, AForgottenKeyBeginsAgainAndFreesItsSlot) {
  const auto seen = sums(numbers, {.max_keys = 1}).sink_to_vector();
  emit({51});
  EXPECT_THROW(emit({2}), Unavailable);
  emit({51, 102, 1});
  EXPECT_THAT(seen.values(), ElementsAre(51, 102, 102, 1));
  EXPECT_THROW(sums(numbers, {.max_keys = 0}), Error);
  EXPECT_THROW(sums(numbers, {.expire_after = 0s}), Error);
}

TEST_F(KeyedSteps, AFailedCallKeepsItsChangesAndCannotBeRetried) {
  const auto results = sums(numbers);
  const auto seen = results.sink_to_vector();
  EXPECT_THROW(emit({999}), Error);
  emit({9});
  EXPECT_THAT(seen.values(), ElementsAre(1008));
  EXPECT_THROW(results.on_error(ErrorPolicy::retry(1)), Error);
}

TEST_F(KeyedSteps, IdleKeysExpireWithoutFurtherElementsButNotAfterTheEnd) {
  VirtualLoop loop;
  const Stream<int> in(loop);
  const auto states = states_of<int, int>(sums(in, {.expire_after = 10s}));
  const auto lasting = states_of<int, int>(sums(in, {.expire_after = std::chrono::seconds::max()}));
  in.emit(1);
  in.emit(2);
  loop.advance(9s);
  in.emit(1);
  in.drain();
  EXPECT_EQ(states.get(2), 2);
  loop.advance(1s);
  EXPECT_THAT(states.keys(), ElementsAre(1));
  loop.advance(9s);
  in.emit(1);
  in.close();
  loop.advance(1h);
  EXPECT_EQ(states.get(1), 1);
  EXPECT_EQ(lasting.get(1), 3);
}

TEST_F(KeyedSteps, WorksInACycleButRefusesAnEmitFromItsFunction) {
  const auto results = sums(numbers);
  const auto seen = results.sink_to_vector();
  results.filter([](int sum) { return sum < 100; }).connect(numbers);
  emit({30});
  EXPECT_THAT(seen.values(), ElementsAre(30, 60, 120));
  const Stream<int> in;
  in.keyed_process<int>(last_digit, 0, [&in](int& /*state*/, int number) { in.emit(number); });
  EXPECT_THROW(in.emit(1), Error);
}

using ReadStates = KeyedSteps;

TEST_F(ReadStates, ReadsBothFormsOfKeyedAccumulateWithoutUsingTheKey) {
  const auto plain = states_of<int, int>(numbers.keyed_accumulate(last_digit, std::plus<>(), 0, {.max_keys = 2}));
  const auto both = states_of<int, int>(numbers.keyed_accumulate(last_digit, std::plus<>(), 0, with_state));
  emit({1, 11, 2});
  EXPECT_EQ(plain.get(1), 12);
  emit({3});
  EXPECT_EQ(plain.get(1), std::nullopt);
  EXPECT_THAT(both.all(), ElementsAre(std::pair(1, 12), std::pair(2, 2), std::pair(3, 3)));
}

TEST_F(ReadStates, RefusesOtherNodesOtherTypesAndDestroyedNodes) {
  const auto results = sums(numbers);
  EXPECT_THROW((states_of<int, int>(numbers)), Error);
  EXPECT_THROW((states_of<int, std::string>(results)), Error);
  const auto states = states_of<int, int>(results);
  results.destroy();
  EXPECT_THROW(states.keys(), DestroyedError);
}

TEST_F(ReadStates, ReadsOnTheLoopInTheNodesOwnFunctionAndAfterTheLoopHasStopped) {
  asio::io_context io;
  const auto in = from_iterable({1, 2}, {.loop = io});
  Stream<int> results;
  results = in.keyed_process(last_digit, 0, [&](int& state, int number) {
    return state = number + states_of<int, int>(results).get(1).value();
  });
  std::vector<int> seen;
  results.sink([&](int /*result*/) { seen.push_back(states_of<int, int>(results).get(2).value_or(-1)); });
  in.start();
  io.run();
  EXPECT_THAT(seen, ElementsAre(-1, 3));
  EXPECT_EQ((states_of<int, int>(results).get(2)), 3);
}

TEST_F(ReadStates, AReaderThatComesLaterNeverSeesHalfAChange) {
  const auto results = numbers.keyed_process(last_digit, "", [](std::string& text, int /*number*/, auto& context) {
    text += 'a';
    std::this_thread::yield();
    text += 'b';
    if (text.size() > 50) context.forget();
    return 0;
  });
  std::latch has_begun(1);
  const std::jthread writer([&](const std::stop_token& stop) {
    numbers.emit(0);
    has_begun.count_down();
    for (int i = 0; !stop.stop_requested(); ++i) numbers.emit(i);
  });
  has_begun.wait();
  for (int i = 0; i < 200; ++i) {
    for (const auto& [key, text] : states_of<int, std::string>(results).all()) ASSERT_TRUE(text.ends_with('b'));
  }
}

TEST_F(ReadStates, ABlockedSinkDelaysNoRead) {
  const auto results = sums(numbers);
  const auto states = states_of<int, int>(results);
  std::optional<int> seen;
  results.sink([&](int /*sum*/) { std::thread([&] { seen = states.get(1); }).join(); });
  emit({11});
  EXPECT_EQ(seen, 11);
}

TEST_F(ReadStates, TwoFunctionsThatReadEachOtherFailInsteadOfADeadlock) {
  const auto before = detail::patience.until_log.exchange(20ms);
  const std::vector<Stream<int>> inputs(2);
  std::vector<KeyStates<int, int>> states;
  states.reserve(inputs.size());
  std::latch both_run(2);
  for (const Stream<int>& in : inputs) {
    states.emplace_back(in.keyed_process(last_digit, 0, [&](int& /*state*/, int other) {
      both_run.arrive_and_wait();
      return states.at(static_cast<std::size_t>(other)).get(0).value_or(0);
    }));
  }
  auto first = std::async(std::launch::async, [&] { inputs[0].emit(1); });
  EXPECT_THROW((inputs[1].emit(0), first.get()), Error);
  detail::patience.until_log = before;
}

}  // namespace
}  // namespace penstock::testing
