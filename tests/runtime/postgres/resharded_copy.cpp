// One copy of a program for reshard_test.py and tests/bench/reshard.py. Its input has lines of "KEY SECOND AMOUNT".
//
//   resharded_copy DATABASE SHARDS EVERY_MS TIMEOUT_MS kafka|watch|once INPUT tables|stray|ticks|FOLDER [dashboard]
#include <chrono>
#include <iostream>
#include <optional>
#include <penstock/connectors/from_kafka.hpp>
#include <penstock/connectors/postgres.hpp>
#include <penstock/dashboard.hpp>
#include <penstock/event_time.hpp>
#include <penstock/formats.hpp>
#include <penstock/persist.hpp>
#include <penstock/runtime.hpp>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

using namespace std::chrono_literals;

struct Sale {
  long key = 0;
  long second = 0;
  long amount = 0;
};

namespace {

Sale sale_in(const std::string& line) {
  Sale sale;
  std::istringstream(line) >> sale.key >> sale.second >> sale.amount;
  return sale;
}

std::chrono::sys_seconds time_of(const Sale& sale) { return std::chrono::sys_seconds(1s * sale.second); }

// Prints the time of the steady clock, once in 5 ms.
void tick(const Sale& /*sale*/) {
  static std::chrono::steady_clock::time_point next;
  const auto now = std::chrono::steady_clock::now();
  if (now < next) return;
  next = now + 5ms;
  std::cout << "tick " + std::to_string(now.time_since_epoch() / 1us) << std::endl;
}

void add_output(const penstock::Stream<Sale>& sales, const std::string& database, const std::string& output) {
  const auto exchanged = sales.exchange(output == "stray" ? &Sale::amount : &Sale::key).named("for_counts");
  const auto counts = exchanged
                          .keyed_accumulate(
                              &Sale::key, [](long count, const Sale&) { return count + 1; }, 0L)
                          .named("counts");
  const auto rows = counts.map([](const std::pair<long, long>& count) { return Sale{count.first, 0, count.second}; });
  if (output == "ticks") return static_cast<void>(rows.sink(tick));
  if (output.starts_with('/'))
    return static_cast<void>(
        rows.pipe(penstock::to_jsonl(output + "/%F.jsonl", penstock::rolled_by(time_of))).named("files"));
  rows.pipe(penstock::to_postgres(database, "counts")).named("count_rows");
  const auto timed = sales.event_time(time_of, {.max_delay = 3s}).exchange(&Sale::key).named("for_sums");
  const auto sums = timed.hopping(20s, 10s).by(&Sale::key).sum(&Sale::amount).named("sums");
  const auto row_of = [](const auto& sum) { return Sale{sum.key, sum.start.time_since_epoch() / 1s, sum.value}; };
  sums.map(row_of).pipe(penstock::to_postgres(database, "sums")).named("sum_rows");
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> words(argv, argv + argc);
  const std::string& input = words.at(6);
  const auto sales =
      words[5] == "kafka"
          ? penstock::from_kafka({"sales"}, {.brokers = input, .group = "sales"})
                .named("input")
                .map([](const penstock::KafkaMessage& message) { return sale_in(message.value); })
          : penstock::from_textfile(input + "/*.txt",
                                    {.poll_interval = 20ms, .watch = words[5] == "watch", .settle_time = 0s})
                .named("input")
                .map(sale_in);
  add_output(sales, words[1], words.at(7));
  std::optional<penstock::Dashboard> dashboard;
  if (words.back() == "dashboard") {
    const penstock::DashboardOptions options{.port = 0, .show_elements = true};
    std::cerr << "own page: " + dashboard.emplace(sales, options).url() + "\n";
  }
  sales.persist(words[1], {.every = 1ms * std::stoi(words[3]),
                           .name = "sales",
                           .shards = std::stoi(words[2]),
                           .takeover_after = 1ms * std::stoi(words[4]),
                           .shared_files = true});
  return penstock::run(sales);
} catch (const penstock::Error& error) {
  std::cerr << error.what() << '\n';
  return 2;
}
