// Three typical programs, from their source to their sink.
#include <fstream>

#include "tests/runtime/event_time/time_case.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock::testing {
namespace {

using Programs = TimeCase;

struct Hit {
  EventTime time;
  std::string host;
};
Hit parse(const std::string& line) { return {EventTime(1s * std::stoi(line)), line.substr(line.find(' ') + 1)}; }
std::string text_of(const Hit& hit) { return seconds_of(hit.time) + " " + hit.host; }

TEST_F(Programs, CountTheLinesOfALog) {
  const TempFolder folder;
  folder.write("access.log", "1 a\n70 a\n2 a\n370 b\n3 a\n");
  Lines counts;
  std::promise<void> is_late;
  const auto print = [&](const auto& window) { counts.push_back(events::line_of(window)); };

  auto log = from_textfile(folder / "access.log", {.tail = true});
  auto hits = log.map(parse)
                  .event_time(&Hit::time, {.max_delay = 10s, .idle_after = 30s})
                  .tumbling(1min, {.allowed_lateness = 5min})
                  .by(&Hit::host)
                  .count();
  hits.sink(print);
  hits.late().map(text_of).sink_to_textfile(folder / "late.log");
  hits.late().sink([&](const Hit&) { is_late.set_value(); });
  log.start();

  ASSERT_TRUE(arrives(is_late.get_future()));
  log.close();
  EXPECT_THAT(counts, ElementsAre("0..60 a 1", "0..60 a 2 r1", "60..120 a 1", "360..420 b 1"));
  std::string late;
  std::getline(std::ifstream(folder / "late.log"), late, '\0');
  EXPECT_EQ(late, "3 a\n");
}

struct Trade {
  EventTime time;
  std::string symbol;
};
struct Quote {
  EventTime time;
  std::string symbol;
  int price = 0;
};

TEST_F(Programs, JoinTradesWithQuotes) {
  const Stream<Trade> trades;
  const Stream<Quote> quotes;
  std::vector<int> prices;
  const auto store = [&](const auto& pair) { prices.push_back(pair.second ? pair.second->price : 0); };

  trades.event_time(&Trade::time)
      .as_of(quotes.event_time(&Quote::time), 1s)
      .by(&Trade::symbol, &Quote::symbol)
      .sink(store);

  for (const auto time : {500ms, 1500ms, 2500ms}) trades.emit({EventTime(time), "X"});
  for (const int second : {0, 1}) quotes.emit({EventTime(1s * second), "X", 10 + second});
  trades.close();
  quotes.close();
  EXPECT_THAT(prices, ElementsAre(10, 11, 0));
}

struct Click {
  EventTime time;
  std::string user;
};

TEST_F(Programs, CollectSessions) {
  const Stream<Click> clicks;
  const auto store = [&](const auto& session) {
    lines.push_back(session.key + " " + std::to_string(session.value.size()));
  };

  clicks.event_time(&Click::time, {.max_delay = 1min}).session(30min).by(&Click::user).collect().sink(store);

  for (const auto time : {1min, 0min, 30min, 90min}) clicks.emit({EventTime(time), "u"});
  EXPECT_THAT(lines, ElementsAre("u 3"));
}

}  // namespace
}  // namespace penstock::testing
