#include <sys/inotify.h>
#include <unistd.h>

#include <filesystem>
#include <optional>

#include "runtime/files/change_watch.hpp"
#include "tests/runtime/file_support.hpp"
#include "tests/runtime/stream_support.hpp"
#include "tests/runtime/temp_folder.hpp"

namespace penstock {
namespace {

using namespace testing;  // NOLINT: for tests
namespace fs = std::filesystem;

class Filenames : public ::testing::Test {
 protected:
  void touch(const std::string& name) { folder.write(name, "x"); }
  auto note() {
    return [this](const fs::path& path) { seen.push_back(path.filename().string()); };
  }
  Source<std::string> watch(const std::string& pattern) {
    return filenames((folder / pattern).string(), {.poll_interval = 100ms, .loop = loop});
  }

  const TempFolder folder;
  VirtualLoop loop;
  std::vector<std::string> seen;
};

TEST_F(Filenames, EmitsExistingFilesSortedAndThenNewOnes) {
  touch("b");
  touch("a");
  const auto source = watch("*");
  source.sink(note());
  source.start();
  loop.run_pending();
  EXPECT_THAT(seen, ElementsAre("a", "b"));
  touch("c");
  loop.advance(100ms);
  EXPECT_THAT(seen, ElementsAre("a", "b", "c"));
  loop.advance(1s);
  EXPECT_EQ(seen.size(), 3u);
  source.stop();
  loop.run();
}

TEST_F(Filenames, EmitsWholePathsThatMatchThePattern) {
  touch("one.csv");
  touch("two.txt");
  touch(".hidden.csv");
  const auto source = watch("*.csv");
  auto out = source.sink_to_vector();
  source.start();
  loop.run_pending();
  EXPECT_THAT(out.values(), ElementsAre(folder / "one.csv"));
  source.stop();
  loop.run();
}

TEST_F(Filenames, AFolderStandsForAllInIt) {
  touch("a");
  const auto source = filenames(folder.string(), {.loop = loop});
  source.sink(note());
  source.start();
  loop.run_pending();
  EXPECT_THAT(seen, ElementsAre("a"));
  source.stop();
  loop.run();
}

TEST_F(Filenames, AFolderMayBeCreatedLater) {
  const auto source = watch("later/*");
  source.sink(note());
  source.start();
  loop.advance(300ms);
  fs::create_directory(folder / "later");
  touch("later/a");
  loop.advance(100ms);
  EXPECT_THAT(seen, ElementsAre("a"));
  source.stop();
  loop.run();
}

TEST_F(Filenames, ContinuesAfterAStopWithoutRepeatingNames) {
  touch("a");
  const auto source = watch("*");
  source.sink(note());
  source.start();
  loop.run_pending();
  source.stop();
  loop.run();  // returns, because nothing polls any more
  touch("b");
  loop.advance(1s);
  EXPECT_THAT(seen, ElementsAre("a"));
  source.start();
  loop.run_pending();
  EXPECT_THAT(seen, ElementsAre("a", "b"));
  source.stop();
  loop.run();
}

TEST_F(Filenames, AStopFollowedByAStartDoesNotRunItTwice) {
  touch("a");
  touch("b");
  const auto source = watch("*");
  std::vector<Duration> times;
  source.sink([&](const fs::path&) -> asio::awaitable<void> {
    times.push_back(loop.elapsed());
    co_await pass_time(loop, 1s);
  });
  source.start();
  loop.run_pending();
  source.stop();
  source.start();
  loop.advance(3s);
  EXPECT_THAT(times, ElementsAre(0s, 1s));
  source.stop();
  loop.run();
}

TEST_F(Filenames, WaitsForTheSinkBeforeTheNextName) {
  touch("a");
  touch("b");
  const auto source = watch("*");
  source.rate_limit(5s).sink(note());
  source.start();
  loop.advance(4s);
  EXPECT_THAT(seen, ElementsAre("a"));
  loop.advance(1s);
  EXPECT_THAT(seen, ElementsAre("a", "b"));
  source.stop();
  loop.run();
}

TEST_F(Filenames, CloseEndsItAndReleasesItsGraph) {
  const auto token = std::make_shared<int>(0);
  touch("a");
  {
    const auto source = watch("*");
    auto out = source.partition(5).sink_to_vector();
    source.sink([token](const fs::path&) {});
    source.start();
    loop.run_pending();
    source.close();
    EXPECT_THAT(out.values(), ElementsAre(ElementsAre(folder / "a")));
  }
  loop.run();
  EXPECT_EQ(token.use_count(), 1);
}

// The parameter says whether the source has inotify.
class NewFilenames : public Filenames, public ::testing::WithParamInterface<bool> {
 protected:
  ~NewFilenames() override {
    source->stop();
    loop.run();
  }
  void start(const std::string& pattern) {
    source = watch(pattern);
    source->sink(note());
    source->start();
    if (!GetParam()) without_inotify([&] { loop.run_pending(); });
    loop.run_pending();
  }
  // Returns the names since the last call.
  std::vector<std::string> news() {
    loop.advance(1s);
    return std::exchange(seen, {});
  }

  std::optional<Source<std::string>> source;
};
INSTANTIATE_TEST_SUITE_P(WithAndWithoutInotify, NewFilenames, ::testing::Bool());

TEST_P(NewFilenames, ANewFileWithTheNameOfAnEarlierOneIsEmitted) {
  touch("a");
  start("*");
  EXPECT_THAT(news(), ElementsAre("a"));
  folder.remove("a");
  EXPECT_THAT(news(), IsEmpty());
  touch("a");
  EXPECT_THAT(news(), ElementsAre("a"));
  folder.remove("a");
  touch("a");  // may get the same inode
  EXPECT_THAT(news(), ElementsAre("a"));
  touch(".upload");
  folder.rename(".upload", "a");
  EXPECT_THAT(news(), ElementsAre("a"));
  folder.rename("a", ".failed");
  EXPECT_THAT(news(), IsEmpty());
  folder.rename(".failed", "a");
  EXPECT_THAT(news(), ElementsAre("a"));
}

TEST_P(NewFilenames, AFileThatChangesIsNotEmittedAgain) {
  touch("a");
  start("*");
  EXPECT_THAT(news(), ElementsAre("a"));
  folder.write("a", "other text");
  fs::permissions(folder / "a", fs::perms::owner_read);
  touch("b");
  EXPECT_THAT(news(), ElementsAre("b"));
}

TEST_P(NewFilenames, FindsTheNewFilesAfterAStopWithTooManyChanges) {
  for (const char* name : {"kept", "replaced"}) touch(name);
  start("*");
  EXPECT_THAT(news(), ElementsAre("kept", "replaced"));
  source->stop();
  loop.run();
  overflow_inotify(folder);
  folder.remove("replaced");
  for (const char* name : {"replaced", "new"}) touch(name);
  source->start();
  EXPECT_THAT(news(), ElementsAre("new", "replaced"));
}

TEST_P(NewFilenames, FollowsFoldersThatComeAndGo) {
  start("data/*/in/*");
  for (int i = 0; i < 2; ++i) {
    fs::create_directories(folder / "data/day/in");
    touch("data/day/in/a");
    EXPECT_THAT(news(), ElementsAre("a"));
    fs::remove_all(folder / "data/day/in");
    fs::create_directory(folder / "data/day/in");
    EXPECT_THAT(news(), IsEmpty());
    touch("data/day/in/a");
    EXPECT_THAT(news(), ElementsAre("a"));
    fs::remove_all(folder / "data");
  }
}

TEST_P(NewFilenames, FollowsALinkToAFolderThatIsCreatedLater) {
  fs::create_directory_symlink(".real", folder / "link");
  start("*/*");
  fs::create_directory(folder / ".real");
  touch(".real/a");
  EXPECT_THAT(news(), ElementsAre("a"));
}

TEST_P(NewFilenames, APatternMayBecomeAFolderAndBeMissingForAWhile) {
  start("inbox");
  fs::create_directory(folder / "inbox");
  touch("inbox/a");
  EXPECT_THAT(news(), ElementsAre("a"));
  folder.rename("inbox", "away");
  EXPECT_THAT(news(), IsEmpty());
  touch("away/b");
  folder.rename("away", "inbox");
  EXPECT_THAT(news(), ElementsAre("b"));
}

TEST_F(Filenames, EmitsFilesAsTheyAreWhenTheirTurnComes) {
  for (const char* name : {"a", "b", "c"}) touch(name);
  const auto source = watch("*");
  source.sink(note());
  source.sink([&](const fs::path& path) {
    if (path.filename() != "a") return;
    for (const char* name : {"b", "c"}) folder.remove(name);
    touch("c");
  });
  source.start();
  loop.advance(1s);
  EXPECT_THAT(seen, ElementsAre("a", "c"));
  source.stop();
  loop.run();
}

TEST_F(Filenames, ReadsALocalFolderOnlyOnce) {
  if (!detail::reports_all_changes(folder.string())) GTEST_SKIP() << "the temporary folder is not local";
  fs::create_directory(folder / "day");
  const auto source = watch("*/*.csv");
  source.sink(note());
  source.start();
  loop.run_pending();
  const int opens = inotify_init1(IN_NONBLOCK);
  ASSERT_GE(inotify_add_watch(opens, folder.string().c_str(), IN_OPEN), 0);
  touch("day/a.csv");
  loop.advance(1min);
  EXPECT_THAT(seen, ElementsAre("a.csv"));
  std::array<char, 1024> events{};
  EXPECT_EQ(::read(opens, events.data(), events.size()), -1);
  ::close(opens);
  source.stop();
  loop.run();
}

TEST_F(Filenames, InotifyReportsFilesAndFoldersAtOnce) {
  LoopThread thread;
  const auto token = std::make_shared<int>();
  std::optional<Source<std::string>> source = filenames((folder / "*").string(), {.poll_interval = 1h, .loop = thread});
  std::promise<void> first, second;
  source->sink([&, held = token](const fs::path& path) {
    if (path.filename() == "first") first.set_value();
    if (path.filename() == "second") second.set_value();
  });
  source->start();
  touch("first");
  EXPECT_TRUE(arrives(first.get_future()));
  touch("other");
  fs::rename(folder / "other", folder / "second");
  EXPECT_TRUE(arrives(second.get_future()));
  source->stop();
  source.reset();
  EXPECT_TRUE(is_let_go(token));
}

TEST_F(Filenames, RefusesToPollWithoutPause) { EXPECT_THROW(filenames(folder.string(), {.poll_interval = 0s}), Error); }

TEST_F(Filenames, RefusesPatternsThatNoNameWouldEverMatch) {
  const auto refusal = [](const std::string& pattern) -> std::string {
    try {
      filenames(pattern);
    } catch (const Error& error) {
      return error.what();
    }
    return "";
  };
  EXPECT_THAT(refusal(""), ::testing::HasSubstr("the pattern is empty: name a folder"));
  EXPECT_THAT(refusal((folder / "**" / "*.csv").string()), ::testing::HasSubstr("** is not supported"));
}

TEST_F(Filenames, FoldersMayHaveWildcardsToo) {
  for (const char* day : {"day1", "day2", "other"}) fs::create_directory(folder / day);
  touch("day2/b.csv");
  touch("day1/a.csv");
  touch("other/c.csv");
  touch("day1/d.txt");
  const auto source = watch("day?/*.csv");
  source.sink(note());
  source.start();
  loop.run_pending();
  EXPECT_THAT(seen, ElementsAre("a.csv", "b.csv"));
  fs::create_directory(folder / "day3");
  touch("day3/e.csv");
  loop.advance(100ms);
  EXPECT_THAT(seen, ElementsAre("a.csv", "b.csv", "e.csv"));
  source.stop();
  loop.run();
}

TEST_F(Filenames, AQuestionMarkIsOneCharacter) {
  for (const char* name : {"1.csv", "12.csv", "2.csv"}) touch(name);
  const auto source = watch("?.csv");
  source.sink(note());
  source.start();
  loop.run_pending();
  EXPECT_THAT(seen, ElementsAre("1.csv", "2.csv"));
  source.stop();
  loop.run();
}

}  // namespace
}  // namespace penstock
