// Tests whole programs: the example, and a consumer that is killed between sink and commit.
#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <numeric>
#include <sstream>

#include "tests/runtime/connectors/mock_kafka.hpp"
#include "tests/runtime/connectors/process.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

using Offsets = std::map<int, std::vector<std::int64_t>>;  // of each partition, in order

// Reads the offsets that the program kafka_consumer has written.
Offsets offsets_in(const std::filesystem::path& file) {
  std::ifstream in(file);
  Offsets offsets;
  for (std::string line; std::getline(in, line) && !in.eof();) {
    std::istringstream words(line);
    int partition = 0;
    std::int64_t offset = 0;
    words >> partition >> offset;
    offsets[partition].push_back(offset);
  }
  return offsets;
}

std::vector<std::int64_t> row(std::int64_t from, std::int64_t to) {
  std::vector<std::int64_t> offsets(static_cast<std::size_t>(to - from));
  std::iota(offsets.begin(), offsets.end(), from);
  return offsets;
}

// The parameter is the source that the program uses.
struct KafkaCrash : ::testing::TestWithParam<const char*> {
  static constexpr int kPartitions = 3;
  static constexpr std::int64_t kEach = 3'000;  // messages in each partition

  KafkaCrash() {
    kafka.create("t", kPartitions);
    // Writes small groups of messages, so that the partitions alternate.
    for (int x = 0; x < kEach; x += 300) {
      for (int partition = 0; partition < kPartitions; ++partition) kafka.fill("t", partition, 300, x);
    }
  }
  Process program(const std::string& file) {
    return Process({KAFKA_CONSUMER, kafka.addresses(), folder / file, GetParam()});
  }
  std::int64_t committed(int partition) { return std::max<std::int64_t>(kafka.committed("g", "t", partition), 0); }

  MockKafka kafka;
  TempFolder folder;
};
INSTANTIATE_TEST_SUITE_P(Source, KafkaCrash, ::testing::Values("from_kafka", "from_kafka_batched"));

TEST_P(KafkaCrash, OnlyUncommittedMessagesAreReadAgain) {
  auto first = program("first");
  // Waits for a moment after a commit, and well before the next one.
  ASSERT_TRUE(eventually([&] {
    const auto commit = committed(0);
    return commit > 0 && std::ssize(offsets_in(folder / "first")[0]) > commit + 20;
  }));
  first.end(SIGKILL);
  auto before = offsets_in(folder / "first");
  Offsets rest;
  std::int64_t sunk = 0;
  for (int partition = 0; partition < kPartitions; ++partition) {
    const auto count = std::ssize(before[partition]);
    sunk += count;
    ASSERT_EQ(before[partition], row(0, count));
    const auto commit = committed(partition);
    ASSERT_LE(commit, count) << "only processed messages are committed";
    if (commit < kEach) rest[partition] = row(commit, kEach);
  }
  ASSERT_LT(sunk, kPartitions * kEach) << "the program must be killed before the end";

  auto second = program("second");
  for (int partition = 0; partition < kPartitions; ++partition) {
    EXPECT_TRUE(eventually([&] {
      std::this_thread::sleep_for(200ms);  // committed() is expensive: it starts a client
      return committed(partition) == kEach;
    }));
  }
  second.end(SIGKILL);
  EXPECT_EQ(offsets_in(folder / "second"), rest) << "it must read all messages that were not committed, and no others";
}

TEST(KafkaWordCount, CountsCommitsAndExitsOnASignal) {
  MockKafka kafka;
  kafka.create("lines", 1);
  kafka.create("words", 1);
  LoopThread thread;
  Stream<std::string> lines(thread);
  lines.pipe(to_kafka("lines", {.brokers = kafka.addresses()}));
  lines.emit("to be or not to be");
  lines.close();
  Process program({KAFKA_WORD_COUNT, kafka.addresses(), "lines", "words"});
  std::map<std::string, std::string> counts;
  for (const auto& message : kafka.read("words", 0, 4)) counts[*message.key] = message.value;
  const std::map<std::string, std::string> expected{{"be", "2"}, {"not", "1"}, {"or", "1"}, {"to", "2"}};
  EXPECT_EQ(counts, expected);
  EXPECT_TRUE(eventually([&] { return kafka.committed("word-count", "lines", 0) == 1; }));
  EXPECT_EQ(program.end(SIGTERM), 0);
}

}  // namespace
}  // namespace penstock
