#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <bitset>
#include <cmath>
#include <csignal>
#include <filesystem>
#include <forward_list>
#include <fstream>
#include <functional>
#include <list>
#include <map>
#include <numeric>
#include <penstock/penstock.hpp>
#include <random>
#include <ranges>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include "client/reduction/task_length.hpp"
#include "tests/client/door.hpp"
#include "tests/support/logged_problems.hpp"

namespace penstock::reduction_test {
namespace {

using namespace std::chrono_literals;
using std::views::iota;

struct TransformReduce : testing::Test {
  Client client = Client::local({.workers = 2, .dashboard = false});
};

// Its workers are threads, so the test sees their counters.
struct TransformReduceOnThreads : testing::Test {
  Client client = Client::local({.mode = Client::Workers::kThreads, .workers = 1, .threads = 2, .dashboard = false});
};

long same(int x) { return x; }
long add(long a, long b) { return a + b; }
std::string with_comma(int x) { return std::to_string(x) + ','; }
long look_up(int i, const std::vector<long>& table) { return table.at(static_cast<std::size_t>(i)); }

TEST_F(TransformReduce, KeepsTheOrderAndCountsTheInitialValueOnce) {
  for (const int length : {0, 1, 2, 3, 7, 512, 513, 1025, 20'001}) {
    std::string expected = "first,";
    for (int x = 0; x < length; ++x) expected += with_comma(x);
    EXPECT_EQ(client.transform_reduce(iota(0, length), std::string("first,"), std::plus<>(), with_comma), expected);
  }
}

TEST_F(TransformReduce, TakesAnyRange) {
  const auto sum = [&](auto&& range) { return client.transform_reduce(range, 100L, add, same); };
  std::vector<int> numbers(3000);
  std::iota(numbers.begin(), numbers.end(), 1);
  EXPECT_EQ(sum(numbers), 100 + 3000 * 3001 / 2);
  EXPECT_EQ(sum(std::list{1, 2, 3}), 106);
  EXPECT_EQ(sum(std::forward_list<int>()), 100);
  EXPECT_EQ(sum(std::vector{true, false, true}), 102);
  EXPECT_EQ(sum(iota(-3, 2)), 95);
  EXPECT_EQ(sum(numbers | std::views::filter([](int x) { return x % 1000 == 0; })), 6100);
  EXPECT_EQ(sum(client.map([](int x) { return 2 * x; }, {1, 2})), 106);
  const auto mapped = [](const std::pair<std::string, int>& entry) { return entry.first; };
  EXPECT_EQ(
      client.transform_reduce(std::map<std::string, int>{{"a", 1}, {"b", 2}}, std::string(), std::plus<>(), mapped),
      "ab");
}

// An index also converts to a std::bitset, but with another meaning.
struct SetBit {
  using Bits = std::bitset<64>;
  Bits operator()(const Bits& left, const Bits& right) const { return left | right; }
  Bits operator()(Bits left, long index) const { return left.set(static_cast<std::size_t>(index)); }
};

TEST_F(TransformReduce, PassesEachTermToItsOwnOverload) {
  EXPECT_EQ(client.transform_reduce(std::vector{5, 1}, SetBit::Bits(), SetBit(), same), SetBit::Bits(0b100010));
}

class Scale {
 public:
  explicit Scale(long factor) : factor_(factor) {}
  long factor() const { return factor_; }

 private:
  long factor_;
  PENSTOCK_CLASS(Scale, factor_);
};

TEST_F(TransformReduce, TakesClassesWithoutADefaultConstructor) {
  const auto product = [](const Scale& a, const Scale& b) { return Scale(a.factor() * b.factor()); };
  EXPECT_EQ(client.transform_reduce(std::vector{Scale(2), Scale(3)}, Scale(1), product, product, Scale(10)).factor(),
            600);
}

TEST_F(TransformReduce, SendsOnlyTheBoundsOfIndices) {
  constexpr std::size_t kFirst = std::size_t{1} << 40;
  const auto offset = [](std::size_t i) { return i - kFirst; };
  EXPECT_EQ(client.transform_reduce(iota(kFirst, kFirst + 1000), std::size_t{0}, std::plus<>(), offset), 499'500U);
  // No machine could store these elements.
  const auto fail = [](std::size_t) -> int { throw std::range_error("enough"); };
  EXPECT_THROW(client.transform_reduce(iota(std::size_t{0}, kFirst << 20), 0, std::plus<>(), fail), TaskRaised);
}

// The text of the result shows the whole tree of combinations.
TEST(TransformReduceTree, IsTheSameForAnyClusterAndAnyKindOfRange) {
  constexpr int kLength = 9001;
  const auto bracket = [](const std::string& a, const std::string& b) { return '(' + a + b + ')'; };
  const auto inverse = [](int x) { return 1.0 / (x + 1); };
  std::set<std::string> trees;
  std::set<double> sums;
  for (const int workers : {1, 3}) {
    const auto client = Client::local({.workers = workers, .dashboard = false});
    client.wait_for_workers(workers);
    std::stringstream text;
    for (int x = 0; x < kLength; ++x) text << x << ' ';
    trees.insert(client.transform_reduce(iota(0, kLength), std::string(), bracket, with_comma));
    trees.insert(client.transform_reduce(std::views::istream<int>(text), std::string(), bracket, with_comma));
    sums.insert(client.transform_reduce(iota(0, 1'000'003), 0.0, std::plus<>(), inverse));
  }
  EXPECT_EQ(trees.size(), 1U);
  EXPECT_EQ(sums.size(), 1U);
}

using Histogram = std::vector<int>;
struct Count {
  Histogram&& operator()(Histogram&& bins, int bin) const {
    ++bins.at(static_cast<std::size_t>(bin));
    return std::move(bins);
  }
  Histogram operator()(Histogram bins, const Histogram& more) const {
    for (std::size_t i = 0; i < bins.size(); ++i) bins[i] += more.at(i);
    return bins;
  }
};

TEST_F(TransformReduce, AddsResultsOfAnotherTypeWithASecondOverload) {
  const auto bin = [](int x) { return x % 3; };
  EXPECT_EQ(client.transform_reduce(iota(0, 3001), Histogram(3), Count(), bin), (Histogram{1001, 1000, 1000}));
  const auto letter = [](int x) { return static_cast<char>('a' + x); };
  EXPECT_EQ(client.transform_reduce(iota(0, 4), std::string(">"), std::plus<>(), letter), ">abcd");
  try {
    client.transform_reduce(iota(0, 10), Histogram{1, 1, 1}, Count(), bin);
    ADD_FAILURE() << "it found a neutral value";
  } catch (const Error& error) {
    EXPECT_NE(std::string(error.what()).find("Pass a neutral `initial`"), std::string::npos) << error.what();
  }
}

template <class T, class Combine, class Term>
bool is_refused(const Client& client, T initial, Combine combine, Term term, int length = 1000) {
  try {
    client.transform_reduce(iota(1, 1 + length), std::move(initial), combine, term);
    return false;
  } catch (const Error& error) {
    EXPECT_NE(std::string(error.what()).find("`combine` is not associative"), std::string::npos) << error.what();
    return true;
  }
}

TEST_F(TransformReduce, ComparesTheGroupingsOfStructsMemberByMember) {
  struct Moments {
    long count;
    double mean;
    double squares;
  };
  const auto sample = [](int x) { return Moments{1, 1e9 + x * 1e-6, 1e-3}; };
  const auto merge = [](Moments a, Moments b) {
    const auto [left, right] = std::pair(static_cast<double>(a.count), static_cast<double>(b.count));
    const double delta = b.mean - a.mean;
    return Moments{a.count + b.count, a.mean + delta * right / (left + right),
                   a.squares + b.squares + delta * delta * left * right / (left + right)};
  };
  EXPECT_FALSE(is_refused(client, Moments{}, merge, sample));
  const auto counts_calls = [](Moments a, Moments b) { return Moments{a.count + 1, a.mean + b.mean, 0}; };
  EXPECT_TRUE(is_refused(client, Moments{}, counts_calls, sample));

  using Compensated = std::pair<float, float>;
  const auto two_sum = [](Compensated a, Compensated b) {
    const float sum = a.first + b.first;
    const float part = sum - a.first;
    return Compensated{sum, (a.first - (sum - part)) + (b.first - part) + a.second + b.second};
  };
  EXPECT_FALSE(is_refused(client, Compensated{}, two_sum, [](int x) { return Compensated{1e4F / float(x), 0}; }));

  using Row = std::vector<double>;
  const auto adds_squares = [](Row a, const Row& b) {
    for (std::size_t i = 0; i < a.size(); ++i) a[i] += b[i] * b[i];
    return a;
  };
  EXPECT_TRUE(is_refused(client, Row(3), adds_squares, [](int x) { return Row(3, x < 12 ? 0 : 2); }));
}

TEST_F(TransformReduce, RefusesNumbersWhoseCombinationIsNotAssociative) {
  const auto refuses = [&](auto initial, auto combine, int length) {
    const auto term = [](int x) { return static_cast<decltype(initial)>(x) / 3 + 2; };
    return is_refused(client, initial, combine, term, length);
  };
  EXPECT_TRUE(refuses(
      0U, [](unsigned sum, unsigned x) { return sum + x * x; }, 100));
  EXPECT_TRUE(refuses(
      0.0, [](double a, double b) { return (a + b) / 2; }, 2));
  EXPECT_TRUE(refuses(0L, std::minus<>(), 10'000));
  EXPECT_FALSE(refuses(0.1F, std::plus<>(), 10'000));
  EXPECT_FALSE(refuses(1.0, std::multiplies<>(), 10'000));
  EXPECT_FALSE(refuses(7U, std::bit_xor<>(), 10'000));
  EXPECT_FALSE(refuses(
      -HUGE_VAL, [](double a, double b) { return std::max(a, b); }, 100));
}

TEST_F(TransformReduce, MovesItsResults) {
  using Owned = std::unique_ptr<int>;
  const auto larger = [](Owned a, Owned b) { return *a > *b ? std::move(a) : std::move(b); };
  const auto own = [](int x) { return std::make_unique<int>(x % 700); };
  EXPECT_EQ(*client.transform_reduce(iota(0, 2000), std::make_unique<int>(0), larger, own), 699);
}

TEST_F(TransformReduce, JoinsLargeResults) {
  const auto row = [](int y) { return std::string(100'000, static_cast<char>('a' + y)); };
  const std::string image = client.transform_reduce(iota(0, 20), std::string(), std::plus<>(), row);
  ASSERT_EQ(image.size(), 2'000'000U);
  EXPECT_TRUE(std::ranges::is_sorted(image));
}

TEST_F(TransformReduce, TakesValuesFuturesAndHandlesAsExtraArguments) {
  const std::vector<long> table(50'000, 2);
  const auto sum_with = [&](const auto& extra) { return client.transform_reduce(iota(0, 3), 0L, add, look_up, extra); };
  EXPECT_EQ(sum_with(table), 6);
  EXPECT_EQ(sum_with(client.broadcast(table)), 6);
  EXPECT_EQ(sum_with(client.scatter(table)), 6);
  EXPECT_EQ(sum_with(client.map(same, {1, 2, 4})), 7);
  EXPECT_EQ(sum_with(per_worker<std::vector<long>>(std::size_t{3}, 5L)), 15);
  const auto generic = [](int, const auto& shared, const std::string& text) { return shared->size() + text.size(); };
  EXPECT_EQ(client.transform_reduce(iota(0, 2), std::size_t{0}, std::plus<>(), generic, client.broadcast(table), "abc"),
            100'006U);
  const auto failed = client.submit([]() -> std::vector<long> { throw std::range_error("no table"); });
  EXPECT_THROW(sum_with(failed), TaskRaised);
}

TEST_F(TransformReduce, NoticesEachChangeOfALargeArgument) {
  std::vector<std::vector<long>> rows(100, std::vector<long>(200));
  const auto last_of_row = [](int i, const std::vector<std::vector<long>>& all) {
    return all.at(static_cast<std::size_t>(i)).back() + static_cast<long>(all.size());
  };
  const auto sum = [&] { return client.transform_reduce(iota(98, 100), 0L, add, last_of_row, rows); };
  EXPECT_EQ(sum(), 200);
  rows.back().back() = 7;
  EXPECT_EQ(sum(), 207);
  rows.back().push_back(9);
  EXPECT_EQ(sum(), 209);
  rows.emplace_back();
  EXPECT_EQ(sum(), 211);
}

// Counts the objects that exist, and those that were ever made.
struct Counted {
  static inline std::atomic<int> alive = 0;
  static inline std::atomic<int> made = 0;
  Counted() {
    ++alive;
    ++made;
  }
  Counted(const Counted&) = delete;
  ~Counted() { --alive; }
  static auto penstock_fields(auto& self) { return std::tie(self.bytes); }
  std::string bytes;
};
long size_of(int, const Counted& counted) { return static_cast<long>(counted.bytes.size()); }

TEST_F(TransformReduceOnThreads, DecodesAnArgumentOnceAndFreesItAfterwards) {
  Counted argument;
  for (const long size : {10, 100'000}) {
    argument.bytes.resize(static_cast<std::size_t>(size));
    const int before = Counted::made;
    EXPECT_EQ(client.transform_reduce(iota(0, 1000), 0L, add, size_of, argument), 1000 * size);
    EXPECT_EQ(Counted::made - before, 1);
    EXPECT_TRUE(becomes_true([] { return Counted::alive == 1; }));
  }
  EXPECT_TRUE(becomes_true([] { return detail::count_shared_values() == 0; }));
}

TEST_F(TransformReduceOnThreads, KeepsTheObjectOfAHandleBetweenCalls) {
  const int before = Counted::made;
  {
    const auto object = per_worker<Counted>();
    const auto with_round = [](int, const Counted&, long round) { return round; };
    for (long round = 0; round < 3; ++round)
      EXPECT_EQ(client.transform_reduce(iota(0, 10), 0L, add, with_round, object, round), 10 * round);
  }
  EXPECT_EQ(Counted::made - before, 1);
  EXPECT_TRUE(becomes_true([] { return Counted::alive == 0; }));
}

TEST_F(TransformReduce, RunsFewElementsOnAllWorkers) {
  const Door door;
  const auto meet = [](int i, const std::string& name) {
    if (i == 0) return wait_at(name) ? 1 : 0;
    std::ofstream(name).close();
    return 1;
  };
  client.wait_for_workers(2);
  EXPECT_EQ(client.transform_reduce(iota(0, 2), 0, std::plus<>(), meet, door.name()), 2);
}

long die_once(int x, const std::string& mark) {
  if (x == 700 && std::filesystem::create_directory(mark)) kill(getpid(), SIGKILL);
  return x;
}

TEST_F(TransformReduce, SurvivesTheDeathOfAWorker) {
  const TempFolder folder;
  const auto term = [](int x, const std::string& mark, const std::vector<long>& table) {
    return die_once(x, mark) + look_up(x, table);
  };
  const std::string mark = (folder / "died").string();
  EXPECT_EQ(client.transform_reduce(iota(0, 1000), 0L, add, term, mark, std::vector<long>(50'000, 1)), 500'500);
  EXPECT_TRUE(std::filesystem::exists(mark));
}

// The second element fails first.
long fail_in_turn(int x, const std::string& door) {
  if (x == 0) wait_at(door);
  if (x == 1) std::ofstream(door).close();
  throw std::range_error("element " + std::to_string(x));
}

TEST_F(TransformReduce, ThrowsTheFirstErrorInOrderWithTheNameOfTheFunction) {
  const Door door;
  client.wait_for_workers(2);
  try {
    client.transform_reduce(iota(0, 100), 0L, add, fail_in_turn, door.name());
    ADD_FAILURE() << "no error";
  } catch (const TaskRaised& error) {
    EXPECT_EQ(error.text(), "element 0");
    EXPECT_NE(error.task().find("fail_in_turn"), std::string::npos) << error.task();
  }
}

TEST_F(TransformReduceOnThreads, StopsTheOtherTasksAfterAnError) {
  static std::atomic<int> started = 0;
  static std::atomic<int> running = 0;
  started = 0;
  const auto fail_or_wait = [](int x) {
    if (x == 0 && becomes_true([] { return started > 0; })) throw std::range_error("first");
    ++running;
    ++started;
    until_stopped(x);
    return --running;
  };
  EXPECT_THROW(client.transform_reduce(iota(0, 100'000), 0, std::plus<>(), fail_or_wait), TaskRaised);
  client.close();  // waits for all tasks that were not cancelled
  EXPECT_TRUE(becomes_true([] { return running == 0; }));
  EXPECT_LT(started, 100);
}

TEST_F(TransformReduce, UsesTheOptionsOfItsClient) {
  const auto second_time = [](int x) {
    if (this_task::attempt() == 1) throw std::range_error("first attempt");
    return x;
  };
  EXPECT_EQ(client.with({.retries = 1}).transform_reduce(iota(0, 100), 0, std::plus<>(), second_time), 4950);
  EXPECT_THROW(client.with({.deadline = 50ms}).transform_reduce(iota(0, 100), 0, std::plus<>(), until_stopped),
               TaskTimedOut);
  const auto late = client.submit(until_stopped, 1);
  EXPECT_THROW(client.with({.deadline = 50ms}).transform_reduce(iota(0, 1), 0L, add, add, late), TaskTimedOut);
  late.cancel();
}

std::string in_digits(int x) { return std::to_string(x); }

// A call without measurements begins with many short tasks, whose results the client combines.
TEST_F(TransformReduce, DoesNotUseTheMeasurementsOfAnotherFunction) {
  static int combined_here = 0;
  const auto count = [](const std::string& a, const std::string& b) {
    ++combined_here;
    return a + b;
  };
  const auto combinations = [&](const Client& with, std::string (*function)(int)) {
    combined_here = 0;
    with.transform_reduce(iota(0, 4096), std::string(), count, function);
    return combined_here;
  };
  combinations(client, with_comma);
  EXPECT_GT(combinations(client, in_digits), 10);
  EXPECT_GT(combinations(client.with({.timeout = 1h}), in_digits), 10);
}

TEST_F(TransformReduce, WorksWithinItsOwnTasks) {
  const auto inner = [](int length) {
    return Client::current().transform_reduce(iota(0, length), 0L, add, look_up, std::vector<long>(20'000, length));
  };
  EXPECT_EQ(client.transform_reduce(iota(0, 10), 0L, add, inner), 285);
}

TEST(TransformReduceLimits, NeedsRoomForOnlyOneTask) {
  const auto client = Client::local({.workers = 1, .dashboard = false, .client = {.max_tasks = 1}});
  EXPECT_EQ(client.transform_reduce(iota(0, 1000), 0L, add, look_up, std::vector<long>(20'000, 3)), 3000);
}

TEST(TransformReduceTasks, GrowUntilTheirTimeTheirBytesOrTheirShareLimitsThem) {
  constexpr std::uint64_t kPosition = 1 << 16;
  client::TaskLength length(1 << 20);
  EXPECT_EQ(length.at(0, 2), 1U);
  length.sent(1, 1);
  length.finished(1, 1ns);
  EXPECT_EQ(length.at(kPosition, 2), kPosition);
  EXPECT_EQ(length.at(kPosition + 1024, 2), 1024U);
  EXPECT_EQ(length.at(kPosition, 64), 4096U);
  EXPECT_EQ(client::TaskLength(1 << 20, &length).at(0, 64), 16'384U);
  length.sent(2, 16'384);
  EXPECT_EQ(length.at(kPosition, 2), 2048U);
  length.finished(600, 100ms);
  EXPECT_EQ(length.at(kPosition, 2), 512U);
  EXPECT_EQ(client::TaskLength(1 << 20, &length).at(0, 2), 512U);
  EXPECT_EQ(client::TaskLength(1 << 19, &length).at(0, 2), 1U);
  length.finished(1, 1s);
  EXPECT_EQ(length.at(64, 2), 1U);
  EXPECT_EQ(length.at(kPosition, 2), detail::leaf_length(kPosition));
}

TEST(TransformReduceTasks, AreFewAndEqualInAShortLoopThatIsRepeated) {
  const auto lengths = [](std::chrono::milliseconds run, std::size_t bytes) {
    client::TaskLength first(200'000);
    first.sent(200'000, bytes);
    first.finished(200'000, run);
    const client::TaskLength repeated(200'000, &first);
    std::vector<std::uint64_t> all;
    for (std::uint64_t position = 0; position < 200'000; position += all.back())
      all.push_back(repeated.at(position, 2));
    return all;
  };
  EXPECT_EQ(lengths(40ms, 8), std::vector<std::uint64_t>(2, 102'400));
  EXPECT_EQ(lengths(120ms, 8), std::vector<std::uint64_t>(4, 51'200));
  EXPECT_EQ(lengths(40ms, 50'000'000), std::vector<std::uint64_t>(4, 51'200));
  EXPECT_EQ(lengths(400ms, 8), std::vector<std::uint64_t>(13, 16'384));
}

// Divides the range at random leaves, and returns the text of the tree of combinations.
std::string tree_with_random_tasks(std::uint64_t length, std::mt19937& random, unsigned leaves_in_task) {
  const auto bracket = [](const std::string& a, const std::string& b) { return '(' + a + b + ')'; };
  using Results = detail::SubtreeResults<std::string, decltype(bracket)>;
  Results all(bracket);
  for (std::uint64_t first = 0, end = 0; first < length; first = end) {
    do {
      end = std::min(length, end + detail::leaf_length(end));
    } while (end < length && random() % leaves_in_task != 0);
    for (detail::Positions left{first, end - first, end == length}; left.count > 0;) {
      Results subtree(bracket);
      const std::uint64_t begin = left.first;
      const std::uint64_t count = left.take_subtree();
      for (std::uint64_t leaf = begin; leaf < begin + count; leaf += detail::leaf_length(leaf))
        subtree.add(std::to_string(leaf) + ',', std::min(detail::leaf_length(leaf), begin + count - leaf));
      all.add(subtree.total(), count);
    }
  }
  return all.total();
}

TEST(TransformReduceTree, IsTheSameWhereverTheTasksEnd) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test is repeatable
  for (int round = 0; round < 60; ++round) {
    const std::uint64_t length = round < 12 ? std::uint64_t{1} << round : 1 + random() % 20'000;
    const std::string expected = tree_with_random_tasks(length, random, 1);
    for (const unsigned leaves : {3U, 100U, 1'000'000U})
      ASSERT_EQ(tree_with_random_tasks(length, random, leaves), expected) << length << " elements";
  }
}

TEST_F(TransformReduce, GivesTheSameTreeAndElementsWhenItIsRepeated) {
  using Row = std::vector<std::vector<int>>;
  std::vector<Row> rows(30'001);
  for (int x = 0; x < 30'001; ++x) rows[x] = Row(x % 3, std::vector<int>(x % 4, x));
  const auto bracket = [](const std::string& a, const std::string& b) { return '(' + a + b + ')'; };
  const auto text = [](const Row& row) {
    return with_comma(row.empty() || row.back().empty() ? 0 : row.back().back());
  };
  const auto expected = client.transform_reduce(std::list(rows.begin(), rows.end()), std::string(), bracket, text);
  for (int call = 0; call < 5; ++call) ASSERT_EQ(client.transform_reduce(rows, std::string(), bracket, text), expected);
}

}  // namespace
}  // namespace penstock::reduction_test
