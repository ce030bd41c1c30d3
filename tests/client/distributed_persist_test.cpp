// Persisted graphs with nodes on workers, which are destroyed while elements are in flight.
#include <algorithm>
#include <atomic>
#include <numeric>

#include "penstock/event_time.hpp"
#include "penstock/penstock.hpp"
#include "tests/client/becomes_true.hpp"
#include "tests/client/local_cluster_case.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {
namespace {

using Numbers = DistributedStream<int>;
constexpr int kNumbers = 600;

int folded(const int& sum, const int& x) { return (sum * 31 + x) % 100'003; }
int folded_all(const std::vector<int>& all) { return std::accumulate(all.begin(), all.end(), 0, folded); }
int folded_pair(const std::pair<int, int>& both) { return folded(both.first, both.second); }
int folded_tuple(const std::tuple<int, int>& both) { return folded(std::get<0>(both), std::get<1>(both)); }
int fifth_of(const int& x) { return x % 5; }
int unless_ninth(const int& x) { return x % 9 == 0 ? throw std::runtime_error("ninth") : x; }
EventTime time_of_number(const int& x) { return EventTime(std::chrono::milliseconds(x % 7 == 0 ? x - 25 : x)); }

struct RemoteCase {
  const char* name;
  Stream<int> (*add)(const Stream<int>& source, const Client& client);
  bool is_ordered = true;
};

Numbers slow(const Stream<int>& source, const Client& client) { return source.scatter(client).map(uneven); }

// clang-format off
#define CASE(name) name, [](const Stream<int>& s, const Client& c) -> Stream<int>
const RemoteCase kRemoteCases[] = {
  {CASE("map") { return slow(s, c).gather().accumulate(folded, 0).named("x"); }},
  {CASE("by_completion") { return slow(s, c).gather({.order = Order::kCompletion}); }, false},
  {CASE("by_key") {
    return s.scatter_by(fifth_of, c).map(uneven).gather({.order = Order::kKey}).keyed_accumulate(fifth_of, folded, 0).named("x").map(folded_pair); }, false},
  {CASE("accumulate") { return slow(s, c).accumulate(folded, 0).named("x").gather(); }},
  {CASE("keyed_accumulate") { return slow(s, c).keyed_accumulate(fifth_of, folded, 0).named("x").gather().map(folded_pair); }},
  {CASE("keys_in_runs") {
    return s.scatter(c).map([](int x) { return std::vector<int>(20, x); }).flatten()
        .keyed_accumulate([](int x) { return x * x % 61; }, folded, 0).named("x").gather().map(folded_pair); }},
  {CASE("partition") { return slow(s, c).partition(7).named("x").map(folded_all).gather(); }},
  {CASE("partition_by_key") { return slow(s, c).partition(7, fifth_of).named("x").map(folded_all).gather(); }},
  {CASE("sliding_window") { return slow(s, c).sliding_window(4).named("x").map(folded_all).gather(); }},
  {CASE("unique") { return slow(s, c).map([](int x) { return x * x % 211; }).unique().named("x").gather(); }},
  {CASE("window") { return slow(s, c).window(9).max().named("x").gather().accumulate(folded, 0).named("y"); }},
  {CASE("delay") { return slow(s, c).delay(20ms).named("x").gather(); }},
  {CASE("timed_window") { return slow(s, c).timed_window(15ms, {.emit_empty = false}).named("x").flatten().gather(); }},
  {CASE("union") { return slow(s, c).accumulate(folded, 0).named("x").union_with(s.scatter(c)).named("y").gather(); }},
  {CASE("zip_with_failures") {
    return slow(s, c).zip(s.scatter(c).map(unless_ninth), ZipOptions{.maxsize = 1000}).named("x").gather().on_error(ErrorPolicy::skip()).map(folded_tuple); }},
  {CASE("map_batches") {
    return slow(s, c).map_batches([](const std::vector<int>& all) { return all; }, {.size = 16, .timeout = 5ms}).gather(); }},
  {CASE("large_values") {
    return s.slice(0, {}, 40).named("few").scatter(c).map([](int x) { return std::vector<int>(400'000, x); }).partition(4).named("x")
        .map([](const std::vector<std::vector<int>>& all) { return all.front().back() + all.back().front(); }).gather(); }},
  {CASE("event_time") {
    auto sums = slow(s.event_time(time_of_number, {.max_delay = 5ms}), c).gather({.order = Order::kCompletion}).tumbling(20ms).sum().named("x");
    return sums.map([](const auto& window) { return static_cast<int>(window.value); }).union_with(sums.late()).named("y"); }, false},
};
#undef CASE
// clang-format on

struct DistributedPersist : ::testing::TestWithParam<RemoteCase> {
  // Takes a snapshot near `saves_at`, and crashes after `limit` elements. The last run has no limit.
  std::vector<std::string> run_until(const std::string& name, int saves_at, int limit) {
    {
      const auto emitted = std::make_shared<std::atomic<int>>(0);
      const auto body = [=](Emitter<int> out) -> asio::awaitable<void> {
        for (int next = *emitted = out.position_or(0); next < kNumbers; out.position(*emitted = ++next)) {
          if (next >= limit) co_await out.pause(1h);
          if (next % 8 == 0) co_await out.pause(300us);
          co_await out.emit(next);
        }
      };
      const auto source = from_coroutine<int>(body, {.loop = LoopThread()}).named("source");
      GetParam().add(source, client).sink_to_textfile(name).named("out");
      const Persistence state = source.persist(name + ".db", {.every = saves_at % 2 == 0 ? 2ms : 1h});
      if (limit == kNumbers) {
        EXPECT_EQ(run(source), 0);
      } else {
        source.start();
        while (*emitted < saves_at) std::this_thread::yield();
        state.save();
        EXPECT_TRUE(becomes_true([&] { return *emitted == limit; }));
        source.stop();
      }
    }
    std::vector<std::string> lines;
    std::ifstream file(name);
    for (std::string line; std::getline(file, line);) lines.push_back(line);
    if (!GetParam().is_ordered) std::ranges::sort(lines);
    return lines;
  }

  InFolder folder;
  Client client = Client::local({.workers = 2, .threads = 2, .dashboard = false});
};

TEST_P(DistributedPersist, GivesTheOutputOfAnUndisturbedRun) {
  const std::vector<std::string> expected = run_until("calm", 1, kNumbers);
  ASSERT_GT(expected.size(), 2);
  for (const int saves_at : {61, 150, 283, 390, 501}) run_until("crashed", saves_at, saves_at + 70);
  EXPECT_EQ(run_until("crashed", 0, kNumbers), expected);
}
INSTANTIATE_TEST_SUITE_P(EachNode, DistributedPersist, ::testing::ValuesIn(kRemoteCases),
                         [](const auto& each) { return each.param.name; });

struct DistributedState : PersistCase {
  template <class Total>
  std::vector<std::pair<int, Total>> add(int x, const PersistOptions& options = {}) {
    const Stream<int> source;
    const auto totals = source.scatter(client)
                            .keyed_accumulate(
                                fifth_of, [](const Total& total, const int& y) { return total + y; }, Total())
                            .named("totals");
    const auto out = totals.delay(1ms).named("delay").gather().sink_to_vector();
    source.persist("state.db", options);
    source.emit(x);
    source.close();
    return out.values();
  }

  Client client = Client::local({.workers = 1, .threads = 1, .dashboard = false});
};

TEST_F(DistributedState, AChangedTypeNeedsAnUpgrade) {
  add<int>(7);
  EXPECT_THAT(refusal_of([&] { add<double>(2); }),
              ::testing::AllOf(::testing::HasSubstr("'totals' has changed its type"),
                               ::testing::HasSubstr("'delay' has changed")));
  const auto halve = [](int total) { return total / 2.0; };
  EXPECT_EQ(add<double>(2, {.upgrades = {upgrade<int>("totals", halve)}, .forget = {"delay"}}),
            (std::vector<std::pair<int, double>>{{2, 5.5}}));
}

// PENSTOCK_WRITE_SAMPLE=PATH is for the next format.
TEST_F(DistributedState, ContinuesFromTheSampleOfFormat1) {
  const char* const write_to = std::getenv("PENSTOCK_WRITE_SAMPLE");
  if (write_to == nullptr) std::filesystem::copy_file(PERSIST_SAMPLES "/format_1_workers.db", "state.db");
  const Stream<int> source;
  const auto out = source.scatter(client)
                       .accumulate(folded, 0)
                       .named("a")
                       .keyed_accumulate(fifth_of, folded, 0)
                       .named("b")
                       .map(folded_pair)
                       .sliding_window(3)
                       .named("c")
                       .map(folded_all)
                       .partition(4, fifth_of)
                       .named("d")
                       .map(folded_all)
                       .gather()
                       .sink_to_vector();
  const Stream<int> local;
  const auto all = local.accumulate(folded, 0)
                       .keyed_accumulate(fifth_of, folded, 0)
                       .map(folded_pair)
                       .sliding_window(3)
                       .map(folded_all)
                       .partition(4, fifth_of)
                       .map(folded_all)
                       .sink_to_vector();
  const Persistence state = source.persist("state.db");
  for (int x = 0; x < 20; ++x) {
    local.emit(x);
    if (write_to != nullptr) source.emit(x);
  }
  if (write_to != nullptr) return state.copy_to(std::string(write_to) + "/format_1_workers.db");
  const std::size_t before = all.values().size();
  for (const Stream<int>& each : {source, local}) {
    for (int x = 20; x < 40; ++x) each.emit(x);
    each.close();
  }
  std::vector<int> expected = all.values();
  expected.erase(expected.begin(), expected.begin() + static_cast<std::ptrdiff_t>(before));
  EXPECT_EQ(out.values(), expected);
}

}  // namespace
}  // namespace penstock::persist_tests
