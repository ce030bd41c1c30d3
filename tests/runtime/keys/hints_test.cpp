// Sources and flatten() show their next elements to the nodes, which prefetch their keys. That changes no result.
#include <map>
#include <numeric>
#include <penstock/event_time.hpp>
#include <penstock/totals.hpp>
#include <string>
#include <vector>

#include "tests/runtime/stream_support.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock::hint_tests {
namespace {

using namespace std::chrono_literals;

struct Visit {
  std::chrono::sys_seconds time;
  int user = 0;
};

// Notes all elements, and all those that hints have shown.
template <class T>
class Hinted : public detail::Operator<Hinted<T>, T, T> {
 public:
  explicit Hinted(const detail::NodeContext& context) : detail::Operator<Hinted, T, T>(context, "hinted") {}
  void receive(const T& element, detail::Delivery& /*delivery*/) { received.push_back(element); }
  void prefetch_for(const detail::Upcoming& next) override {
    EXPECT_LE(next.count, detail::Upcoming::kMost);
    for (std::size_t i = 0; i < next.count; ++i) {
      shown.push_back(next.at<T>(i));
      if (next.time_of != nullptr) times.push_back(next.time_of(next.clock, &next.at<T>(i)));
    }
  }

  std::vector<T> received, shown;
  std::vector<detail::EventNanos> times;
};

TEST(Hints, AFileShowsMostOfItsLinesToEachBranch) {
  const TempFolder folder;
  std::string text;
  for (int line = 0; line < 3000; ++line) text += std::to_string(10'000 + line) + "\n";
  folder.write("in", text);
  VirtualLoop loop;
  const auto lines = from_textfile((folder / "in").string(), {.loop = loop});
  const auto passes = [&](int one_in) {
    return lines.filter([one_in](const std::string& line) { return std::stoi(line) % one_in == 0; });
  };
  auto& all = passes(1).unique().attach<Hinted<std::string>>();
  auto& few = passes(100).attach<Hinted<std::string>>();
  lines.start();
  loop.advance(1s);
  ASSERT_EQ(all.received.size(), 3000U);
  EXPECT_GT(all.shown.size(), 2800U);
  EXPECT_TRUE(std::ranges::includes(all.received, all.shown));
  EXPECT_LT(few.shown.size(), 20U);
}

TEST(Hints, HaveTheTimesOfAMemberButNotOfAFunction) {
  const Stream<std::vector<Visit>> batches;
  const auto visits = batches.flatten();
  int calls = 0;
  auto& by_member = visits.event_time(&Visit::time).attach<Hinted<Visit>>();
  auto& by_function =
      visits.event_time([&calls](const Visit& visit) { return ++calls, visit.time; }).attach<Hinted<Visit>>();
  std::vector<Visit> batch(5, {std::chrono::sys_seconds(2s)});
  batch.back().time = std::chrono::sys_seconds::max();
  EXPECT_THROW(batches.emit(batch), Error);
  std::vector<detail::EventNanos> expected(4, 2'000'000'000);
  expected.push_back(detail::kUntimed);
  EXPECT_EQ(by_member.times, expected);
  EXPECT_TRUE(by_function.shown.size() == 5 && by_function.times.empty());
  EXPECT_EQ(calls, 5);
}

TEST(Hints, DoNotGoRoundACycle) {
  const Stream<std::vector<int>> batches;
  const auto numbers = batches.flatten().unique();
  const auto& seen = numbers.attach<Hinted<int>>();
  numbers.filter([](int /*number*/) { return true; }).connect(numbers);
  for (int round = 0; round < 2; ++round) batches.emit({1, 2, 3, 4, 5});
  EXPECT_EQ(seen.shown.size(), 10U);
}

// Each user comes twice in one of seven hours, and the hours are mixed.
TEST(Hints, ChangeNoResultOfLargeTablesAndRunNoFunctionTwice) {
  constexpr int kUsers = detail::kFewestKeysToPrefetch + 500;
  const Stream<std::vector<Visit>> batches;
  const auto visits = batches.flatten();
  const auto timed = visits.event_time(&Visit::time, {.max_delay = 24h});
  std::map<std::string, int> results;
  const auto count_twos = [&results](const char* name) {
    return [&count = results[name]](const auto& result) { count += result.value == 2 ? 1 : 0; };
  };
  timed.tumbling(1h).by(&Visit::user).count().sink(count_twos("windows"));
  visits.by(&Visit::user).count().sink(count_twos("totals"));
  int calls = 0;
  const auto user_of = [&calls](const Visit& visit) -> const int& { return ++calls, visit.user; };
  visits.unique(user_of).sink([&count = results["unique"]](const Visit& /*visit*/) { ++count; });
  const auto pairs = timed.interval_join(timed, 1s, 1s).by(&Visit::user, &Visit::user);
  pairs.sink([&count = results["pairs"]](const auto& /*pair*/) { ++count; });

  std::vector<Visit> batch;
  for (int i = 0; i < 2 * kUsers; ++i) {
    batch.push_back({std::chrono::sys_seconds(i % kUsers % 7 * 1h + i / kUsers * 1s), i % kUsers});
    if (batch.size() == detail::Upcoming::kMost) batches.emit(std::exchange(batch, {}));
  }
  batches.emit(batch);
  batches.close();
  EXPECT_EQ(calls, 2 * kUsers);
  for (const auto& [name, count] : results) EXPECT_EQ(count, kUsers) << name;
}

}  // namespace
}  // namespace penstock::hint_tests
