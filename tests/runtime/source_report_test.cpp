// The lag of sources, and how a stream has ended, as the dashboard gets them.
#include <filesystem>
#include <memory>
#include <stdexcept>
#include <string>

#include "runtime/monitor/watch.hpp"
#include "tests/runtime/stream_support.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests

class SourceReport : public ::testing::Test {
 protected:
  // Takes one line each second.
  Source<std::string> read_slowly(bool tail) {
    auto source = from_textfile(folder / "log", {.tail = tail, .loop = loop});
    source.rate_limit(1s).sink([this](const std::string&) { ++seen; });
    source.start();
    loop.run_pending();
    return source;
  }
  static detail::NodeReport report_of(const Stream<std::string>& source) {
    return detail::report(*source.pin()->graph()).nodes.front();
  }
  static std::uint64_t unread(const Stream<std::string>& source) { return report_of(source).lag.value().amount; }

  // Destroys a watched stream after use() has returned or thrown, and returns the failure in its last report.
  template <class Use>
  std::string failure_after(Use use) {
    const auto heir = std::make_shared<detail::LastReports>();
    try {
      const Stream<int> source;
      const auto parse = source.map([](int x) { return x > 0 ? x : throw std::invalid_argument("no number"); });
      parse.named("parse").sink([](int) {});
      detail::watch(*source.pin()->graph(), heir);
      use(source, parse);
    } catch (const std::exception&) {
    }
    const detail::MutexLock lock(detail::shape_mutex());
    return heir->reports.at(0).failure;
  }

  TempFolder folder;
  VirtualLoop loop;
  int seen = 0;
};

TEST_F(SourceReport, CountsTheBytesAfterTheLastLineThatWasEmitted) {
  folder.write("log", "111\n222\n333\n444\n555\n");
  const auto source = read_slowly(false);
  loop.advance(2s);
  EXPECT_EQ(seen, 3);
  EXPECT_EQ(unread(source), 4u) << "the fourth line waits in rate_limit()";
  EXPECT_TRUE(report_of(source).lag->is_in_bytes);
  loop.run();
  EXPECT_EQ(unread(source), 0u);
}

TEST_F(SourceReport, GrowsWhileTheLoopStandsStillAndIncludesRotatedFiles) {
  folder.write("log", "");
  const auto source = read_slowly(true);
  EXPECT_EQ(unread(source), 0u);
  folder.append("log", "111\n222\n333\n444\n555\n");
  EXPECT_EQ(unread(source), 20u);
  std::filesystem::rename(folder / "log", folder / "log.1");
  folder.write("log", "666\n");
  loop.advance(1500ms);
  EXPECT_EQ(seen, 2);
  EXPECT_EQ(unread(source), 12u);
  loop.advance(20s);
  EXPECT_EQ(seen, 6);
  EXPECT_EQ(unread(source), 0u);
  source.stop();
  loop.run();
}

TEST_F(SourceReport, SaysThatASourceHasFailed) {
  const auto source = from_textfile(folder / "missing", {.loop = loop}).named("orders");
  source.sink([](const std::string&) {});
  EXPECT_FALSE(report_of(source).has_failed);
  source.start();
  EXPECT_THROW(source.drain(), Error);
  EXPECT_TRUE(report_of(source).has_failed);
  EXPECT_THAT(detail::report(*source.pin()->graph()).failure, ::testing::HasSubstr("error in 'orders': from_textfile"));
}

TEST_F(SourceReport, AStreamHasFailedOnlyIfNoPolicyHandledItsError) {
  using Numbers = Stream<int>;
  EXPECT_EQ(failure_after([](const Numbers& source, const Numbers&) { source.emit(1); }), "");
  EXPECT_EQ(failure_after([](const Numbers& source, const Numbers& parse) {
              parse.on_error(ErrorPolicy::skip());
              source.emit(0);
            }),
            "");
  EXPECT_EQ(failure_after([](const Numbers& source, const Numbers&) { source.emit(0); }),
            "error in 'parse': no number");
  EXPECT_EQ(failure_after([](const Numbers&, const Numbers&) { throw std::runtime_error("elsewhere"); }),
            "an exception has destroyed it");
}

}  // namespace
}  // namespace penstock
