// exchange() between scatter() and gather(), in two shards.
#include <gtest/gtest.h>

#include <future>
#include <iterator>

#include "penstock/event_time.hpp"
#include "penstock/penstock.hpp"
#include "tests/runtime/persist/memory_server.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {
namespace {

long number_in_line(const std::string& line) { return std::stol(line); }
long same_number(const long& number) { return number; }
long last_digit_of(const long& number) { return number % 10; }
EventTime number_as_time(const long& number) { return EventTime(1ms * number); }

// Returns the counts of the windows of one of two shards.
std::vector<std::size_t> counts_of_shard(const Client& client, std::size_t shard, bool folds) {
  LoopThread loop;
  const auto lines = from_textfile("in", {.loop = loop, .shard = {shard, 2}}).named("in");
  const auto timed = lines.scatter(client).map(number_in_line).event_time(number_as_time, {.any_order = true});
  const auto routed = timed.exchange(last_digit_of).named("by_digit");
  const auto windows = folds ? routed.tumbling(100ms).by(last_digit_of).count()
                             : routed.map(same_number).tumbling(100ms).by(last_digit_of).count();
  std::vector<std::size_t> counts;
  windows.named("counts").gather().sink([&counts](const auto& window) { counts.push_back(window.value); });
  lines.persist(MemoryServer::kAddress, {.every = 20ms, .name = "job", .shared_files = true});
  EXPECT_EQ(run(lines), 0);
  return counts;
}

TEST(DistributedExchange, WorkersRunTheFunctionsBeforeAndAfterIt) {
  const InFolder folder;
  std::filesystem::create_directory("in");
  for (int file = 0; file < 8; ++file) {
    std::ofstream out("in/" + std::to_string(file));
    for (int number = 0; number < 300; ++number) out << number << '\n';
  }
  const Client client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
  for (const bool folds : {true, false}) {
    MemoryServer server;
    auto other = std::async(std::launch::async, [&] { return counts_of_shard(client, 1, folds); });
    std::vector<std::size_t> counts = counts_of_shard(client, 0, folds);
    std::ranges::copy(other.get(), std::back_inserter(counts));
    EXPECT_EQ(counts, std::vector<std::size_t>(30, 80));
  }
}

long one_more(const long& count, const long& /*number*/) { return count + 1; }

std::vector<long> running_counts_of_shard(const Client& client, Shard shard) {
  LoopThread loop;
  const auto lines = from_textfile("in", {.loop = loop, .shard = shard}).named("in");
  const auto routed = lines.scatter(client).map(number_in_line).exchange(last_digit_of).named("by_digit");
  std::vector<long> counts;
  routed.keyed_accumulate(last_digit_of, one_more, 0L).named("counts").gather().sink([&counts](const auto& count) {
    counts.push_back(count.second);
  });
  lines.persist(MemoryServer::kAddress, {.every = 20ms, .name = "job", .shared_files = true});
  EXPECT_EQ(run(lines), 0);
  return counts;
}

TEST(DistributedExchange, StatesForWorkersMoveToOtherShards) {
  const InFolder folder;
  std::filesystem::create_directory("in");
  const Client client = Client::local({.mode = LocalOptions::Workers::kThreads, .workers = 1, .dashboard = false});
  MemoryServer server;
  long runs = 0;
  for (const std::size_t shards : {1U, 3U, 2U}) {
    std::ofstream("in/" + std::to_string(++runs)) << "0\n1\n2\n3\n4\n5\n6\n7\n8\n9\n";
    std::vector<std::future<std::vector<long>>> copies;
    for (std::size_t i = 0; i < shards; ++i)
      copies.push_back(std::async(std::launch::async, running_counts_of_shard, std::cref(client), Shard{i, shards}));
    std::vector<long> counts;
    for (auto& copy : copies) std::ranges::copy(copy.get(), std::back_inserter(counts));
    EXPECT_EQ(counts, std::vector<long>(10, runs));
    ASSERT_EQ(server.judge(2).refusal + server.judge(2).delay, "");
    server.replace_shards();
  }
}

}  // namespace
}  // namespace penstock::persist_tests
