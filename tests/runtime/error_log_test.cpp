// Errors that no policy, handler or emit() receives.
#include "runtime/graph/errors/error_log.hpp"

#include "tests/runtime/stream_support.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

struct UnhandledError : ::testing::Test {
  UnhandledError() {
    set_log_handler([this](LogLevel, std::string_view text) { lines.emplace_back(text); });
    source->buffer(100).sink([](int x) { throw std::runtime_error("bad " + std::to_string(x)); });
  }
  ~UnhandledError() override { set_log_handler({}); }
  void emit(int from, int to) {
    for (int x = from; x <= to; ++x) source->async_emit(x, asio::detached);
    io.run();
    io.restart();
  }

  std::vector<std::string> lines;
  asio::io_context io;
  std::optional<Stream<int>> source{std::in_place, io};
};

TEST_F(UnhandledError, IsLoggedAtOnceAndNotAgainWhenTheStreamIsDestroyed) {
  emit(1, 2);
  EXPECT_THAT(lines, ElementsAre("stream: unhandled error: bad 1", "stream: unhandled error: bad 2"));
  source.reset();
  EXPECT_EQ(lines.size(), 2U);
}

TEST_F(UnhandledError, IsNotLoggedIfTheGraphHasAHandler) {
  int heard = 0;
  source->set_error_handler([&](std::exception_ptr) { ++heard; });
  emit(1, 2);
  EXPECT_EQ(heard, 2);
  EXPECT_THAT(lines, IsEmpty());
}

TEST_F(UnhandledError, IsCountedIfThereAreTooMany) {
  emit(1, 50);
  source.reset();
  ASSERT_EQ(lines.size(), 11U);
  EXPECT_THAT(lines[9], ::testing::StartsWith("stream: unhandled error: bad 10 (further errors in the next "));
  EXPECT_EQ(lines[10], "stream: errors that were not logged: 40");
}

TEST(ErrorLog, LogsAgainInTheNextPeriodAndSaysHowManyErrorsItLeftOut) {
  detail::ErrorLog log;
  const detail::ErrorLog::Clock::time_point start{1h};
  for (int i = 0; i < 9; ++i) EXPECT_EQ(log.admit(start), "");
  EXPECT_EQ(log.admit(start + 3s), " (further errors in the next 7 s are only counted)");
  for (int i = 0; i < 5; ++i) EXPECT_EQ(log.admit(start + 9s), std::nullopt);
  EXPECT_EQ(log.admit(start + 10s), " (errors before it that were not logged: 5)");
  EXPECT_EQ(log.admit(start + 10s), "");
}

}  // namespace
}  // namespace penstock
