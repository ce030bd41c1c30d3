// The figures of nodes for the dashboard.
#include "runtime/monitor/watch.hpp"

#include <atomic>
#include <chrono>
#include <memory>
#include <numeric>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/own_node.hpp"
#include "runtime/monitor/element_samples.hpp"
#include "tests/runtime/join_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
using namespace std::chrono_literals;

class Watched : public NodeHandle {
 public:
  explicit Watched(const NodeHandle& node) : NodeHandle(node) {}
  detail::GraphReport report() const { return detail::report(*hold_); }
  detail::NodeReport report(const std::string& name) const {
    for (auto& node : report().nodes) {
      if (node.name == name) return node;
    }
    throw std::out_of_range(name);
  }
  // Reads the meter directly, because a report would ask for a turn.
  std::uint64_t elements_with_run_time() const {
    const auto times = pin()->meter()->figures().run_times;
    return std::accumulate(times.begin(), times.end(), std::uint64_t{0});
  }
};

TEST(GraphReport, CountsTheElementsOfEachNodeSinceItIsWatched) {
  Stream<int> source;
  auto sink = source.map([](int x) { return x + 1; }).filter([](int x) { return x % 2 == 0; }).sink_to_vector();
  source.emit(1);
  const Watched watched(source);
  EXPECT_EQ(watched.report().edges.size(), 3u);
  for (int x = 0; x < 100; ++x) source.emit(x);
  EXPECT_EQ(sink.values().size(), 51u);
  EXPECT_EQ(watched.report("stream").figures.emitted, 100u);
  EXPECT_EQ(watched.report("map").figures.taken, 100u);
  EXPECT_EQ(watched.report("filter").figures.emitted, 50u);
  EXPECT_EQ(watched.report("sink_to_vector").figures.taken, 50u);
}

TEST(GraphReport, TimesEachNodeWithoutThoseBehindIt) {
  Stream<int> source;
  const auto wait = [](std::chrono::milliseconds time) {
    return [time](int x) {
      const auto end = std::chrono::steady_clock::now() + time;
      while (std::chrono::steady_clock::now() < end) {
      }
      return x;
    };
  };
  const auto first = source.map(wait(1ms)).named("first");
  first.map(wait(4ms)).named("second").sink([](int) {});
  first.map(wait(2ms)).named("third");
  const Watched watched(source);
  watched.report();
  const auto begin = std::chrono::steady_clock::now();
  for (int x = 0; x < 20; ++x) source.emit(x);
  const double all = std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - begin).count();
  const auto ms = [&](const char* name) { return static_cast<double>(watched.report(name).figures.busy_ns) / 1e6; };
  EXPECT_GE(ms("first"), 20);
  EXPECT_GE(ms("second"), 80);
  EXPECT_GE(ms("third"), 40);
  EXPECT_LE(ms("first") + ms("second") + ms("third") + ms("sink"), all) << "some time counts twice";
  const auto times = watched.report("second").figures.run_times;
  EXPECT_EQ(std::accumulate(times.begin(), times.begin() + 21, std::uint64_t{0}), 0u) << "below 2 ms";
  EXPECT_EQ(std::accumulate(times.begin(), times.end(), std::uint64_t{0}), 20u);
}

TEST(GraphReport, HasTheTimeOfARunThatHasNotEnded) {
  Stream<int> source;
  const Watched watched(source);
  std::vector<std::uint64_t> first, second;
  source.map([](int x) { return x; })
      .named("first")
      .sink([&](int) {
        for (int i = 0; i < 2; ++i) {
          first.push_back(watched.report("first").figures.running_ns);
          second.push_back(watched.report("second").figures.running_ns);
        }
      })
      .named("second");
  watched.report();
  source.emit(1);
  EXPECT_EQ(first.at(0), first.at(1)) << "the time of downstream nodes does not count";
  EXPECT_LT(second.at(0), second.at(1));
  EXPECT_EQ(watched.report("second").figures.running_ns, 0u);
  EXPECT_GE(watched.report("second").figures.busy_ns, second.at(1));
}

TEST(GraphReport, SamplesShortRuns) {
  Stream<int> source;
  source.map([](int x) { return x + 1; }).sink([](int) {});
  const Watched watched(source);
  watched.report();
  for (int x = 0; x < 16'001; ++x) source.emit(x);
  const auto times = watched.report("map").figures.run_times;
  EXPECT_NEAR(static_cast<double>(std::accumulate(times.begin(), times.end(), std::uint64_t{0})), 16'000, 200);
}

TEST(GraphReport, TimesEachOfTheFirstElementsAndTheNextOneAfterAReport) {
  const Stream<int> source;
  const auto sink = source.map([](int x) { return x; }).sink([](int) {});
  const Watched watched(source);
  watched.report();
  for (std::uint64_t count = 1; count <= 16; ++count) {
    source.emit(0);
    EXPECT_EQ(Watched(sink).elements_with_run_time(), count);
  }
  for (std::uint64_t round = 1; round <= 3; ++round) {
    for (int x = 1; x < 5000; ++x) source.emit(x);
    watched.report();
    source.emit(0);
    EXPECT_EQ(Watched(sink).elements_with_run_time(), 16 + 5000 * round);
  }
}

TEST(GraphReport, TimesEachRunOfASlowNodeAfterFastOnes) {
  const Stream<int> source;
  const auto sink = source.filter([](int x) { return x % 100 == 0; }).sink([](int) {
    const auto end = std::chrono::steady_clock::now() + 1ms;
    while (std::chrono::steady_clock::now() < end) continue;
  });
  Watched(source).report();
  for (std::uint64_t count = 1; count <= 40; ++count) {
    for (int x = 0; x < 100; ++x) source.emit(x);
    EXPECT_EQ(Watched(sink).elements_with_run_time(), count);
  }
}

TEST(GraphReport, CountsExactlyWhileEdgesChangeAndAnotherThreadReports) {
  const Stream<int> source, other;
  const auto odd = source.filter([](int x) { return x % 2 != 0; });
  odd.sink([](int) {}).named("first");
  const Watched watched(source);
  watched.report();
  std::atomic<bool> is_done = false;
  std::thread reporter([&] {
    while (!is_done) watched.report();
  });
  const auto emit_many = [&] {
    for (int x = 0; x < 10'000; ++x) source.emit(x);
  };
  emit_many();
  odd.connect(other);
  const auto second = other.sink([](int) {}).named("second");
  emit_many();
  const std::uint64_t taken_by_second = watched.report("second").figures.taken;
  odd.disconnect(other);
  emit_many();
  is_done = true;
  reporter.join();
  EXPECT_EQ(watched.report("filter").figures.taken, 30'000u);
  EXPECT_EQ(watched.report("filter").figures.emitted, 15'000u);
  EXPECT_EQ(watched.report("first").figures.taken, 15'000u);
  EXPECT_EQ(taken_by_second, 5000u);
  EXPECT_EQ(watched.report("second").figures.taken, 5000u);
}

TEST(GraphReport, KeepsTheCountsOfEdgesThatWereReplaced) {
  const Stream<int> source, middle;
  const auto first = source.map([](int x) { return x; }).named("first");
  first.connect(middle.named("middle"));
  const auto old_sink = middle.sink([](int) {});
  const Watched watched(source);
  watched.report();
  for (int x = 0; x < 5000; ++x) source.emit(x);
  first.destroy();
  old_sink.destroy();
  source.connect(middle);
  middle.sink([](int) {}).named("new");
  for (int x = 0; x < 3000; ++x) source.emit(x);
  EXPECT_EQ(watched.report("stream").figures.emitted, 8000u);
  EXPECT_EQ(watched.report("middle").figures.taken, 8000u);
  EXPECT_EQ(watched.report("new").figures.taken, 3000u);
}

TEST(GraphReport, LetsAProfileFindEachCall) {
  const Stream<int> source;
  int unknown = 0;
  const auto look = [&](int) { unknown += detail::InWatchedGraph::current == nullptr ? 1 : 0; };
  source.sink(look);
  Watched(source).report();
  for (int x = 0; x < 10'000; ++x) {
    if (x == 5000) source.sink(look);
    source.emit(x);
  }
  EXPECT_EQ(unknown, 0);
  EXPECT_EQ(detail::InWatchedGraph::current, nullptr);
}

TEST(GraphReport, ShowsEachFailureOfAFastStreamAndTheElementsAfterIt) {
  for (const bool has_branch : {false, true}) {
    const Stream<std::string> words;
    if (has_branch) words.sink([](const std::string&) {});
    const auto take = [](std::string word) {
      if (const std::string taken = std::move(word); taken.starts_with("bad")) throw Error("no");
    };
    words.sink(take).named("out").on_error(ErrorPolicy::skip());
    detail::show_elements(*words.pin()->graph());
    for (int i = 0; i < 15'000; ++i) words.emit(i < 14'997 ? "good" : "bad" + std::to_string(i));
    const std::string first = *Watched(words).report("out").elements;
    for (const char* word : {"bad14997", "bad14998", "bad14999"}) EXPECT_THAT(first, ::testing::HasSubstr(word));
    for (const char* word : {"one", "two", "three"}) words.emit(word);
    const detail::NodeReport out = Watched(words).report("out");
    for (const char* word : {"one", "two", "three"}) EXPECT_THAT(*out.elements, ::testing::HasSubstr(word));
    EXPECT_EQ(out.figures.taken, 15'003u);
  }
}

TEST(GraphReport, CountsKeysExactlyUntilTheStreamIsFastAndThenEstimatesThem) {
  const Stream<int> source;
  source.unique();
  detail::show_elements(*source.pin()->graph());
  const auto shown_after = [&](int elements) {
    for (int i = 0; i < elements; ++i) source.emit(i % 10 < 7 ? 77 : i % 10);
    return *Watched(source).report("unique").elements;
  };
  shown_after(9500);
  shown_after(500);
  const std::string exact = shown_after(2000);
  EXPECT_THAT(exact, ::testing::HasSubstr(R"("keys":[{"json":"77","count":8400})"));
  EXPECT_THAT(exact, ::testing::EndsWith(R"("keyed":12000,"is_exact":true})"));
  const std::string estimate = shown_after(108'000);
  const std::string hot = R"("keys":[{"json":"77","count":)";
  ASSERT_THAT(estimate, ::testing::HasSubstr(hot));
  EXPECT_NEAR(std::stod(estimate.substr(estimate.find(hot) + hot.size())), 84'000, 12'000);
  EXPECT_THAT(estimate, ::testing::EndsWith(R"("is_exact":false})"));
}

TEST(GraphReport, KeepsTheLastErrors) {
  Stream<int> source;
  source.map([](int x) -> int { throw std::out_of_range("element " + std::to_string(x)); })
      .on_error(ErrorPolicy::skip());
  const Watched watched(source);
  watched.report();
  for (int x = 0; x < 10; ++x) source.emit(x);
  const auto figures = watched.report("map").figures;
  EXPECT_EQ(figures.failed, 10u);
  ASSERT_EQ(figures.errors.size(), detail::NodeMeter::kMostErrors);
  EXPECT_EQ(figures.errors.back().text, "element 9");
  EXPECT_EQ(figures.errors.back().type, "std::out_of_range");
}

TEST(GraphReport, ChangesNothingForTheElements) {
  Stream<std::unique_ptr<int>> only_moved;
  int sum = 0;
  only_moved.map([](std::unique_ptr<int> x) { return *x; }).sink([&](int x) { sum += x; });
  const Watched watched(only_moved);
  watched.report();
  only_moved.emit(std::make_unique<int>(5));
  EXPECT_EQ(sum, 5);
  only_moved.close();

  Stream<int> round;  // a cycle
  auto seen = round.sink_to_vector();
  round.filter([](int x) { return x < 3; }).map([](int x) { return x + 1; }).connect(round);
  const Watched cycle(round);
  cycle.report();
  round.emit(0);
  EXPECT_THAT(seen.values(), ElementsAre(0, 1, 2, 3));
  EXPECT_EQ(cycle.report("map").figures.taken, 3u);
}

TEST(GraphReport, FollowsAChangingGraph) {
  Stream<int> source;
  auto first = source.map([](int x) { return x; }).named("first");
  const Watched watched(source);
  watched.report();
  auto second = source.map([](int x) { return x; }).named("second");
  source.emit(1);
  watched.report();
  source.emit(2);
  EXPECT_EQ(watched.report("first").figures.taken, 2u);
  EXPECT_EQ(watched.report("second").figures.taken, 2u);
  first.destroy();
  source.emit(3);
  EXPECT_EQ(watched.report("second").figures.taken, 3u);
}

TEST(GraphReport, CountsTheFirstElementsOfAGraphThatJoins) {
  Stream<int> source, small, large;
  Watched(source).report();
  large.named("large").map([](int x) { return x; }).map([](int x) { return x; }).connect(source);
  small.named("small").connect(source);
  large.emit(1);
  small.emit(2);
  const auto nodes = Watched(source).report().nodes;
  ASSERT_EQ(nodes.size(), 5u);
  for (const auto& node : nodes) EXPECT_EQ(node.figures.emitted, node.name == "stream" ? 2u : 1u) << node.name;
}

class UnconfirmedSink : public detail::SendingSink<UnconfirmedSink, int> {
 public:
  UnconfirmedSink(const detail::NodeContext& context, UnconfirmedSink** self)
      : SendingSink(context, "unconfirmed", 10) {
    *self = this;
  }
  void send(const int& /*value*/, Sent sent) { open.push_back(std::move(sent)); }

  std::vector<Sent> open;
};

TEST(GraphReport, CountsRowsAsWaitingUntilTheirSinkHasAConfirmation) {
  const Stream<int> source;
  UnconfirmedSink* sink = nullptr;
  source.unique().attach_sink<UnconfirmedSink>(&sink).on_error(ErrorPolicy::skip());
  const Watched watched(source);
  watched.report();
  for (const int each : {1, 1, 2}) source.emit(each);
  EXPECT_EQ(watched.report("unique").rows, (detail::RowCounts{.filtered = 1}));
  EXPECT_EQ(watched.report("unconfirmed").rows, (detail::RowCounts{.waiting = 2}));
  sink->open[0](nullptr);
  sink->open[1](std::make_exception_ptr(std::runtime_error("refused")));
  source.drain();
  EXPECT_EQ(watched.report("unconfirmed").rows, (detail::RowCounts{.failed = 1, .written = 1}));
}

TEST(GraphReport, CountsHeldRowsAsWaiting) {
  VirtualLoop loop;
  const Stream<int> left(loop), right(loop);
  left.zip(right);
  left.zip_latest(right);
  left.debounce(1s);
  const Watched watched(left);
  watched.report();
  for (const int each : {1, 2, 3}) left.emit(each);
  EXPECT_EQ(watched.report("zip").rows.waiting, 3);
  EXPECT_EQ(watched.report("zip_latest").rows.waiting, 3);
  EXPECT_EQ(watched.report("debounce").rows, (detail::RowCounts{.filtered = 2, .waiting = 1}));
  right.emit(1);
  loop.advance(2s);
  EXPECT_EQ(watched.report("zip").rows.waiting, 2);
  EXPECT_EQ(watched.report("zip_latest").rows.waiting, 0);
  EXPECT_EQ(watched.report("debounce").rows, (detail::RowCounts{.filtered = 2}));
}

asio::awaitable<void> emit_one_and_fail(Emitter<int> out) {
  co_await out.emit(1);
  throw std::runtime_error("no more input");
}

TEST(GraphReport, CountsNoRowForAFailedSourceAndKnowsOfALateWatch) {
  for (const bool is_late : {false, true}) {
    VirtualLoop loop;
    const auto source = from_coroutine<int>(emit_one_and_fail, {.loop = loop}).named("in");
    source.on_error(ErrorPolicy::skip());
    source.sink_to_vector();
    const Watched watched(source);
    if (!is_late) watched.report();
    source.start();
    loop.advance(1s);
    EXPECT_EQ(watched.report().has_partial_rows, is_late);
    EXPECT_EQ(watched.report("in").figures.failed, is_late ? 0u : 1u);
    EXPECT_EQ(watched.report("in").rows, (detail::RowCounts{.read = is_late ? 0 : 1}));
  }
}

TEST(GraphReport, IsLimited) {
  Stream<int> source;
  for (std::size_t i = 0; i < detail::kMostNodes + 10; ++i) source.map([](int x) { return x; });
  const auto report = Watched(source).report();
  EXPECT_EQ(report.nodes.size(), detail::kMostNodes);
  EXPECT_EQ(report.left_out, 11u);
}

}  // namespace
}  // namespace penstock
