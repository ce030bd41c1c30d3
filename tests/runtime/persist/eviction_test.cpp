// Tests that old windows leave the memory with any_order and persist(), and that no result depends on it.
#include <algorithm>
#include <numeric>
#include <random>

#include "runtime/persist/state_summary.hpp"
#include "tests/runtime/persist/memory_server.hpp"
#include "tests/runtime/persist/steps.hpp"

namespace penstock::persist_tests {
namespace {

using ::testing::HasSubstr;

struct Eviction : PersistCase {
  using Lines = std::vector<std::string>;
  struct Job {
    Duration size = 10ms;
    EventWindowOptions windows = {};
    EventTimeOptions time = {.any_order = true};
    std::string state = "state.db";  // If it is empty, the job runs without persist().
    int status = 0;
  };

  // Each window of 10 ms gets two events for each of the five keys.
  static std::vector<Event> history(std::int64_t milliseconds) {
    std::vector<Event> all;
    for (std::int64_t i = 0; i < milliseconds; ++i) all.push_back({i, i * 7 % 1000});
    return all;
  }

  // The result of `aggregate` must be a stream of window results with numbers.
  template <class Aggregate>
  Lines results_of(const std::vector<Event>& events, const Job& job, const Aggregate& aggregate,
                   PersistOptions options = {}) {
    VirtualLoop loop;
    const auto in = from_iterable(events, {.loop = loop}).named("in");
    const auto windows = in.rate_limit(1ms).event_time(time_of, job.time).hopping(job.size, 10ms, job.windows);
    const auto line = [](const auto& window) {
      return std::to_string(window.start.time_since_epoch() / 1ms) + " " + std::to_string(window.key) + " " +
             std::to_string(static_cast<std::int64_t>(window.value));
    };
    const auto lines = aggregate(windows.by(key_of)).map(line).sink_to_vector();
    options.every = 70ms;
    if (!job.state.empty()) in.persist(job.state, options);
    EXPECT_EQ(run(in), job.status) << log.text;
    return lines.values();
  }
  Lines sums_of(const std::vector<Event>& events, const Job& job) {
    return results_of(events, job, [](const auto& keyed) { return keyed.sum(&Event::value).named("sums"); });
  }

  LoggedProblems log;
};

// Its result depends on the order of the elements.
struct DigestInOrder {
  using Values = std::vector<std::int64_t>;
  static Values of(std::int64_t value) { return {value}; }
  static Values combine(Values older, const Values& newer) {
    older.insert(older.end(), newer.begin(), newer.end());
    return older;
  }
  static std::int64_t result(const Values& all) {
    return std::accumulate(all.begin(), all.end(), std::int64_t{0},
                           [](std::int64_t sum, std::int64_t next) { return (sum * 31 + next) % 100'003; });
  }
};

TEST_F(Eviction, FurtherRunsGiveTheResultsOfOneRunWithoutALimit) {
  for (std::uint64_t seed = 0; seed < 16; ++seed) {
    SCOPED_TRACE(seed);
    const InFolder own;
    std::mt19937_64 random(seed);
    std::vector<Event> events = history(600);
    if (seed % 4 == 1) std::ranges::reverse(events);
    if (seed % 4 == 2) std::ranges::stable_sort(events, {}, key_of);
    if (seed % 4 == 3) std::ranges::shuffle(events, random);
    const Duration size = seed / 4 % 2 == 0 ? 10ms : 30ms;
    const auto results = [&](const Job& job) {
      const auto digest = [](const auto& keyed) {
        return keyed.aggregate(DigestInOrder(), &Event::value).named("all");
      };
      return seed < 8 ? sums_of(events, job) : results_of(events, job, digest);
    };
    const Lines expected = results({.size = size, .state = ""});
    ASSERT_GE(expected.size(), 300U);
    const std::vector<Event> all = events;
    Lines last;
    for (const std::size_t count : {random() % 300, 300 + random() % 300, all.size(), all.size()}) {
      events.assign(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(count));
      last = results({.size = size, .windows = {.max_windows = 15 + random() % 2 * random() % 200}});
    }
    EXPECT_EQ(last, expected);
  }
  EXPECT_EQ(log.text, "");
}

TEST_F(Eviction, TheWindowsOfUnsortedFilesLeaveInLargeGroups) {
  std::mt19937_64 random(1);
  std::vector<Event> events = history(20'000);
  for (auto file = events.begin(); file != events.end(); file += 500) std::shuffle(file, file + 500, random);
  EXPECT_EQ(sums_of(events, {.windows = {.max_windows = 800}}).size(), 10'000U);
  // The state has the windows that were in memory, and one key for each group of the others.
  EXPECT_LT(detail::summary_of_state_file("state.db").nodes.back().keys, 800U + 500U);
}

TEST_F(Eviction, TheLimitStillAppliesToTheWindowsOfOneTime) {
  EXPECT_EQ(sums_of(history(100), {.windows = {.max_windows = 4}, .status = 1}), Lines());
  EXPECT_THAT(log.text, ::testing::ContainsRegex("already has 4 open windows.* all keys for one time must fit"));
  EXPECT_EQ(sums_of(history(100), {.windows = {.max_windows = 5}}), sums_of(history(100), {.state = ""}));
}

TEST_F(Eviction, TheAdviceAtTheLimitSaysThatEarlyResultsPreventIt) {
  Job job{.windows = {.max_windows = 20}, .status = 1};
  job.windows.early_every = 1s;
  sums_of(history(100), job);
  EXPECT_THAT(log.text, HasSubstr("With early_every, no window can leave the memory"));
  job.state = "";
  sums_of(history(100), job);
  EXPECT_THAT(log.text, HasSubstr("With persist(), old windows can leave the memory, except with early_every"));
}

TEST_F(Eviction, AProgramThatEvictsNothingContinuesFromEvictedWindows) {
  const Lines expected = sums_of(history(400), {.state = ""});
  sums_of(history(300), {.windows = {.max_windows = 20}});
  EXPECT_EQ(sums_of(history(400), {.time = {}}), expected);
}

TEST_F(Eviction, EarlyResultsIncludeTheWindowsThatAnEarlierRunHasEvicted) {
  const Lines expected = sums_of(history(400), {.state = ""});
  sums_of(history(300), {.windows = {.max_windows = 20}});
  const Job early{.windows = {.early_every = 1s}, .time = {.max_delay = 1s}};
  const Lines lines = sums_of(history(400), early);
  EXPECT_EQ(std::ranges::count(lines, expected.front()), 2);
  EXPECT_THAT(lines, ::testing::IsSupersetOf(expected));
}

TEST_F(Eviction, AnUpgradeConvertsEvictedWindows) {
  const auto halves = [](const auto& keyed) {
    return keyed.max([](const Event& event) { return static_cast<float>(event.value) / 2; }).named("most");
  };
  const auto wholes = [](const auto& keyed) {
    return keyed.max([](const Event& event) { return static_cast<double>(event.value); }).named("most");
  };
  const Job small{.windows = {.max_windows = 20}};
  const PersistOptions doubled{.upgrades = {upgrade<float>("most", [](float half) { return 2.0 * half; })}};
  results_of(history(300), small, halves);
  for (const std::int64_t length : {400, 500})
    EXPECT_EQ(results_of(history(length), small, wholes, doubled), results_of(history(length), {.state = ""}, wholes));
}

TEST_F(Eviction, AWindowWithATokenStaysUntilItIsEmitted) {
  const Events in;
  const auto sums = in.event_time(time_of, {.any_order = true})
                        .tumbling(10ms, {.max_windows = 2})
                        .sum(&Event::value)
                        .named("sums")
                        .sink_to_vector();
  const Persistence state = in.persist("state.db");
  bool is_done = false;
  in.emit({0, 1}, Token([&] { is_done = true; }));
  for (std::int64_t time = 10; time < 100; time += 10) {
    in.emit({time, 1});
    state.save();
  }
  EXPECT_FALSE(is_done);
  in.close();
  EXPECT_TRUE(is_done);
  EXPECT_EQ(sums.values().size(), 10U);
}

TEST_F(Eviction, AnUnreadableStateStopsTheJobAndLosesNothing) {
  MemoryServer server;
  const Job job{.windows = {.max_windows = 20}, .state = MemoryServer::kAddress};
  const auto skipping = [](const auto& keyed) {
    return keyed.sum(&Event::value).named("sums").on_error(ErrorPolicy::skip());
  };
  Job failing = job;
  failing.status = 1;
  std::vector<Event> events = history(300);
  results_of(events, job, skipping, {.name = "job"});
  // First the output needs an evicted window, and then an element does.
  for (int round = 0; round < 2; ++round) {
    log.text.clear();
    server.refuses_pages = true;
    EXPECT_EQ(results_of(events, failing, skipping, {.name = "job"}), Lines());
    EXPECT_THAT(log.text, HasSubstr("'sums' cannot read its older windows from the saved state: the server is down"));
    server.refuses_pages = false;
    EXPECT_EQ(results_of(events, job, skipping, {.name = "job"}), sums_of(events, {.state = ""}));
    events.push_back({5, 5});
  }
}

TEST_F(Eviction, AnUnreadableStateLeavesNoIncompleteTotalAtTheEndOfAFile) {
  MemoryServer server;
  folder.write("in", "0\n10\n20\n30\n");
  for (const int status : {0, 1, 0}) {
    server.refuses_pages = status == 1;
    const auto in = from_textfile("in").named("in");
    const auto time = [](const std::string& line) { return EventTime(1ms * std::stoi(line)); };
    const auto counts = in.event_time(time, {.any_order = true}).tumbling(10ms, {.max_windows = 2}).count();
    const auto total = counts.named("counts").total().count().named("total").sink_to_vector();
    in.persist(MemoryServer::kAddress, {.name = "job", .shared_files = true});
    EXPECT_EQ(run(in), status) << log.text;
    EXPECT_EQ(total.values(), std::vector<std::size_t>(status == 0 ? 1 : 0, 4));
  }
  EXPECT_THAT(log.text, HasSubstr("'counts' cannot read its older windows"));
}

TEST_F(Eviction, HoppingWindowsWhoseResultsAreRoundedStayInMemory) {
  const auto variance = [](const auto& keyed) { return keyed.variance(&Event::value).named("variance"); };
  EXPECT_EQ(results_of(history(100), {.size = 30ms, .windows = {.max_windows = 20}, .status = 1}, variance), Lines());
  EXPECT_THAT(log.text, HasSubstr("Raise max_windows"));
}

TEST_F(Eviction, APaneThatIsLargerThanOneRowReturnsWhole) {
  const std::vector<std::size_t> sizes{17'000'000, 1, 2};
  for (const bool has_early_results : {false, false, true}) {
    const auto in = from_iterable(sizes).named("in");
    EventWindowOptions options{.max_windows = has_early_results ? 3 : 1};
    if (has_early_results) options.early_every = 1h;
    const auto texts = in.event_time([](std::size_t size) { return EventTime(1ms * size); }, {.any_order = true})
                           .tumbling(1ms, options)
                           .max([](std::size_t size) { return std::string(size, 'x'); })
                           .named("texts")
                           .map([](const WindowResult<std::string>& window) { return window.value.size(); })
                           .sink_to_vector();
    in.persist("state.db");
    EXPECT_EQ(run(in), 0);
    EXPECT_EQ(texts.values(), (std::vector<std::size_t>{1, 2, 17'000'000}));
  }
}

TEST_F(Eviction, ContinuesFromTheSampleOfFormat2) {
  const Job job{.size = 30ms, .windows = {.max_windows = 100}};
  // The sample is the state after sums_of(history(600), job).
  std::filesystem::copy_file(PERSIST_SAMPLES "/format_2_evicted.db", "state.db");
  std::vector<Event> events = history(600);
  events.insert(events.end(), {{5, 1}, {305, 2}, {605, 3}});
  EXPECT_EQ(sums_of(events, job), sums_of(events, {.size = 30ms, .state = ""}));
}

}  // namespace
}  // namespace penstock::persist_tests
