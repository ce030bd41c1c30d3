// Tests which tokens a window keeps of a source that commits in order.
#include "penstock/detail/graph/token_set.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "penstock/event_time.hpp"
#include "penstock/stream.hpp"
#include "runtime/graph/tokens/token_run.hpp"

namespace penstock::detail {
namespace {

struct TokenSets : ::testing::Test {
  static constexpr std::size_t kLength = 600;
  struct NoWatcher final : TokenWatcher {
    void released(TokenRank /*rank*/, bool /*is_done*/) override {}
  };
  static TokenRun partition() { return {std::make_shared<NoWatcher>(), {new_token_sequence(), 0}, kLength}; }

  // Both partitions get an element for each second of ten minutes.
  void emit_all(const Stream<int>& seconds) const {
    for (std::size_t i = 0; i < kLength; ++i) {
      for (const TokenRun* run : {&first, &second}) seconds.emit(static_cast<int>(i), run->token(i));
    }
  }
  static EventTime time_of(int seconds) { return EventTime(std::chrono::seconds(seconds)); }

  const TokenRun first = partition();
  const TokenRun second = partition();
  Token all;
};

TEST_F(TokenSets, KeepTheEarliestTokenOfEachPartition) {
  for (const std::size_t index : {5U, 9U, 3U, 7U}) {
    add_token(all, first.token(index));
    add_token(all, second.token(index + 1));
  }
  EXPECT_EQ(first.held() + second.held(), 2U);
  EXPECT_EQ(first.first_unfinished(0, kLength), 3U);
  std::exchange(all, {}).mark_not_done();
  EXPECT_EQ(first.held() + second.held(), 0U);
  EXPECT_EQ(second.first_unfinished(0, kLength), 4U);
}

TEST_F(TokenSets, LeaveTheirCopiesUnchanged) {
  add_token(all, first.token(5));
  add_token(all, second.token(5));
  const Token of_early_result = all;
  add_token(all, first.token(2));
  all = {};
  EXPECT_EQ(first.first_unfinished(0, kLength), 5U);
}

TEST_F(TokenSets, PassAFailureOnlyToTheTokensBeforeIt) {
  std::string results;
  const auto token = [&results] {
    return Token::with_result([&results](bool is_done) { results += is_done ? '+' : '-'; });
  };
  add_token(all, Token::join(token(), token()));
  all.mark_not_done();
  add_token(all, token());
  all = {};
  EXPECT_EQ(results, "--+");
}

TEST_F(TokenSets, HoldAllOtherTokensAndReleaseThemInOrder) {
  std::string released;
  std::vector<Token> rows;
  for (char name = 'a'; name <= 'z'; ++name) rows.emplace_back([&released, name] { released += name; });
  for (std::size_t i = 0; i < kLength; ++i) add_token(all, Token::join(first.token(i), rows[i % rows.size()]));
  rows.clear();
  EXPECT_EQ(first.held(), 2U);  // The first joined token serves as the set, and keeps its own parts.
  EXPECT_EQ(first.first_unfinished(0, kLength), 0U);
  EXPECT_EQ(released, "");
  all = {};
  EXPECT_EQ(released, "abcdefghijklmnopqrstuvwxyz");
}

TEST_F(TokenSets, OfWindowsAndTotalsDoNotGrowWithTheirElements) {
  const Stream<int> seconds;
  const auto timed = seconds.partition(10).flatten().event_time(time_of);
  const auto hours = timed.tumbling(std::chrono::hours(1)).count().sink_to_vector();
  timed.hopping(std::chrono::hours(2), std::chrono::hours(1)).count().sink_to_vector();
  timed.session(std::chrono::hours(1)).count().sink_to_vector();
  emit_all(seconds);
  EXPECT_LE(first.held() + second.held(), 4U);
  EXPECT_EQ(first.first_unfinished(0, kLength), 0U);
  seconds.close();
  EXPECT_EQ(hours.values().at(0).value, 2 * kLength);
  EXPECT_EQ(first.first_unfinished(0, kLength), kLength);
}

}  // namespace
}  // namespace penstock::detail
