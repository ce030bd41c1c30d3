#include "penstock/log.hpp"

#include <gmock/gmock.h>

#include <cstdlib>
#include <string>
#include <vector>

#include "penstock/runtime.hpp"
#include "tests/support/matchers.hpp"

namespace penstock {
namespace {

using penstock::matchers::ElementsAre;
using ::testing::HasSubstr;
using ::testing::internal::CaptureStderr;
using ::testing::internal::GetCapturedStderr;

class Log : public ::testing::Test {
 protected:
  ~Log() override { set_log_handler({}); }

  void collect() {
    set_log_handler([this](LogLevel level, std::string_view text) {
      lines.push_back(std::to_string(static_cast<int>(level)) + " " + std::string(text));
    });
  }

  std::vector<std::string> lines;
};

TEST_F(Log, IsWrittenToStandardError) {
  CaptureStderr();
  detail::log(LogLevel::kWarning, "stream", "slow");
  EXPECT_THAT(GetCapturedStderr(), ::testing::ContainsRegex("^[0-9-]+ [0-9:.]+ warning stream: slow\n$"));
}

TEST_F(Log, OmitsInformationByDefault) {
  collect();
  detail::log(LogLevel::kInfo, "stream", "usual");
  detail::log(LogLevel::kError, "stream", "bad");
  EXPECT_THAT(lines, ElementsAre("3 stream: bad"));
}

TEST_F(Log, GoesToTheHandlerOnly) {
  collect();
  CaptureStderr();
  {
    VirtualLoop loop;
    Stream<int> source(loop);
    source.buffer(1).sink([](int) { throw std::runtime_error("no"); });
    source.emit(1);
    loop.run();
  }
  EXPECT_EQ(GetCapturedStderr(), "");
  EXPECT_THAT(lines, ElementsAre(HasSubstr("3 stream: destroyed with an unhandled error: no")));
}

TEST_F(Log, ReturnsToStandardErrorWithoutAHandler) {
  collect();
  set_log_handler({});
  CaptureStderr();
  detail::log(LogLevel::kWarning, "stream", "slow");
  EXPECT_THAT(GetCapturedStderr(), HasSubstr("slow"));
  EXPECT_THAT(lines, ::testing::IsEmpty());
}

TEST_F(Log, KeepsTheLevelOfLinesFromAnotherProcess) {
  CaptureStderr();
  detail::write_log(LogLevel::kError, "worker", "no memory");
  std::string written = GetCapturedStderr();
  written.pop_back();
  collect();
  detail::forward_log("local-1", written);
  detail::forward_log("local-1", "2026-12-17 error of a user's own");
  EXPECT_THAT(lines, ElementsAre("3 local-1: worker: no memory", "1 local-1: 2026-12-17 error of a user's own"));
}

TEST_F(Log, ShowsControlCharactersAndInvalidBytesAsText) {
  collect();
  const std::string text =
      std::string("\0", 1) + "\x1b[2J\r\x7f\u009b\u2028\u202e \x9b\xc0\x8a\xe2\x82 é€\U0001F4A7\t\\";
  const std::string shown =
      "\\u0000\\u001b[2J\\r\\u007f\\u009b\\u2028\\u202e \\x9b\\xc0\\x8a\\xe2\\x82 é€\U0001F4A7\t\\";
  detail::log(LogLevel::kError, "stream", text);
  detail::forward_log("a\nb", text + "\r");
  detail::forward_log("twice", shown);
  EXPECT_THAT(lines, ElementsAre("3 stream: " + shown, "1 a\\nb: " + shown, "1 twice: " + shown));
}

TEST_F(Log, MarksTheFurtherLinesOfAMessage) {
  CaptureStderr();
  detail::log(LogLevel::kError, "stream", "one\r\n2026-01-01 00:00:00.000 error two\n");
  detail::forward_log("w\x1b", "three\nfour");
  EXPECT_THAT(GetCapturedStderr(),
              ::testing::EndsWith("stream: one\n    | 2026-01-01 00:00:00.000 error two\n[w\\u001b] three\\nfour\n"));
}

TEST(LogDeathTest, ReadsItsLevelInAnyCase) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");  // a new process, because the level is read only once
  const auto exit_with_level = [](const char* text) {
    setenv("PENSTOCK_LOG_LEVEL", text, 1);
    std::_Exit(static_cast<int>(detail::least_logged()));
  };
  EXPECT_EXIT(exit_with_level("INFO"), ::testing::ExitedWithCode(1), "^$");
  EXPECT_EXIT(exit_with_level("Warning"), ::testing::ExitedWithCode(2), "^$");
  EXPECT_EXIT(exit_with_level(" error\r"), ::testing::ExitedWithCode(3), "^$");
  EXPECT_EXIT(exit_with_level("Loud"), ::testing::ExitedWithCode(2), "PENSTOCK_LOG_LEVEL is 'Loud'");
}

// The log handler may use streams that log.
TEST_F(Log, MayBeUsedByItsHandler) {
  set_log_handler([this](LogLevel, std::string_view text) {
    lines.emplace_back(text);
    if (lines.size() < 2) detail::log(LogLevel::kWarning, "handler", "again");
  });
  detail::log(LogLevel::kWarning, "stream", "slow");
  EXPECT_THAT(lines, ElementsAre("stream: slow", "handler: again"));
}

}  // namespace
}  // namespace penstock
