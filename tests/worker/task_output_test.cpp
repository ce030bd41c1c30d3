// Tests how the lines of tasks are collected and limited.
#include "worker/output/task_output.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace penstock::worker {
namespace {

class PrintingTask : public ::testing::Test {
 protected:
  void begin(ClientId client, bool shows_output = true) {
    output_.begin(queue_, queue_.session(), {client, shows_output}, nullptr, 0);
  }
  std::vector<PrintedLines> sent() {
    std::vector<PrintedLines> all;
    queue_.take(all);
    return all;
  }

  OutputQueue queue_;
  TaskOutput output_;
};

TEST_F(PrintingTask, HasOnlyItsOwnLastLines) {
  begin(ClientId{1});
  output_.write("one\nunfinished");
  EXPECT_EQ(output_.end(), "one\nunfinished\n");
  begin(ClientId{2});
  output_.write("two\n");
  EXPECT_EQ(output_.end(), "two\n");
  const std::vector<PrintedLines> all = sent();
  ASSERT_EQ(all.size(), 2U);
  EXPECT_EQ(all[0].lines, "one\nunfinished\n");
  EXPECT_EQ(all[1].account, ClientId{2});
  EXPECT_EQ(all[1].lines, "two\n");
}

TEST_F(PrintingTask, SendsNothingThatItsClientHasNotAskedFor) {
  begin(ClientId{1}, false);
  output_.write("one\n");
  EXPECT_EQ(output_.end(), "one\n");
  EXPECT_TRUE(sent().empty());
}

TEST_F(PrintingTask, SendsNothingAfterItsSessionBecauseTheIdMayBeThatOfAnotherClient) {
  begin(ClientId{1});
  output_.write("before\n");
  queue_.end_session();
  output_.write("after\n");
  output_.end();
  EXPECT_TRUE(sent().empty());
}

TEST_F(PrintingTask, HasItsLinesCountedBeyondTheLimitUntilTheNextHeartbeat) {
  constexpr int kLines = 10'000;
  begin(ClientId{1});
  for (int i = 0; i < kLines; ++i) output_.write(std::string(99, 'x') + "\n");
  const PrintedLines first = sent().at(0);
  EXPECT_LE(first.lines.size(), OutputQueue::kMostBytes);
  EXPECT_EQ(first.dropped, kLines - std::ranges::count(first.lines, '\n'));
  queue_.renew_limits();
  output_.write("again\n");
  output_.end();
  EXPECT_EQ(sent().at(0).lines, "again\n");
}

}  // namespace
}  // namespace penstock::worker
