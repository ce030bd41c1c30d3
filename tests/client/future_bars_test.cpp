// The lines of Client::show_progress().
#include "client/future_bars.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace penstock::client {
namespace {

TEST(FutureBars, ShowAllCountsAndTheRemainingTime) {
  FutureBars bars;
  bars.lines({{.name = "fit", .ready = 100}}, {1, 120, 24});
  EXPECT_EQ(bars.lines({{.name = "fit", .blocked = 30, .ready = 50, .done = 19, .failed = 1}}, {3, 120, 24}).at(0),
            "fit [###------------] 19 of 100 done, 8 s left, 1 failed, 30 waiting for inputs, 50 queued or running");
}

TEST(FutureBars, FitIntoTheTerminalAndPreferUnfinishedFunctions) {
  std::vector<FunctionCounts> functions(30, {.name = "old", .done = 1});
  functions.resize(40, {.name = std::string(300, 'x'), .ready = 1});
  const std::vector<std::string> lines = FutureBars().lines(functions, {1, 40, 5});
  ASSERT_EQ(lines.size(), 5u);
  EXPECT_EQ(lines[0], "xxxxxxxxxx... [-----] 0 of 1 done, 1 qu");
  EXPECT_EQ(lines[4], "and 36 more functions");
  EXPECT_EQ(FutureBars().lines(functions, {1, 40, 5, true}).size(), 40u);
}

TEST(FutureBars, HaveNoControlCharacters) {
  EXPECT_EQ(FutureBars().lines({{.name = "a\n\033[2J", .done = 1}}, {}).at(0).find_first_of("\n\033"),
            std::string::npos);
}

}  // namespace
}  // namespace penstock::client
