// Single system calls fail under datasets and text files, in virtual time.
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <optional>

#include "runtime/formats/rolled/disk.hpp"
#include "tests/runtime/rolled/faulty_disk.hpp"
#include "tests/runtime/rolled/support.hpp"

namespace penstock::rolled_tests {
namespace {

using persist_tests::refusal_of;

struct DiskErrors : persist_tests::PersistCase {
  void TearDown() override { disk_errors = nullptr; }

  static void fail_syncs_of(const std::string& start_of_name, int reason) {
    disk_errors = [=](DiskCall call, const fs::path& path) {
      const bool is_meant = is_directory(path) && path.filename().string().starts_with(start_of_name);
      return call == DiskCall::kSync && is_meant ? reason : 0;
    };
  }
  static void write_dataset(bool has_row) {
    const VirtualLoop own;
    const Stream<Row> rows(own);
    write_ids(rows, "out/%H/a.csv", rolled_by(&Row::time));
    rows.persist("state.db");
    if (has_row) rows.emit({1});
    rows.close();
  }
  static void write_text() {
    fs::create_directory("out");
    const Stream<std::string> lines;
    lines.sink_to_textfile("out/text").named("out");
    lines.persist("state-of-text.db");
    lines.emit("1");
    lines.close();
  }

  persist_tests::LoggedProblems log;
  VirtualLoop loop;
  const Stream<Row> in{loop};
};

// Each warning comes once in a process, so no other test of this program may cause it.
TEST_F(DiskErrors, AFolderThatCannotOrMayNotBeSyncedOnlyCausesAWarning) {
  for (const int reason : {EINVAL, EOPNOTSUPP, EACCES}) {
    const persist_tests::InFolder own;
    fail_syncs_of("", reason);
    write_dataset(true);
    write_text();
    EXPECT_EQ(published(), (Files{{"00/a.csv", "1\n"}, {"text", "1\n"}}));
  }
  EXPECT_THAT(log.text, HasSubstr("loss of power. Use a file system that can sync folders"));
  EXPECT_THAT(log.text, HasSubstr("loss of power. Let the program read the folder"));
  EXPECT_EQ(std::ranges::count(log.text, '\n'), 2) << log.text;
}

TEST_F(DiskErrors, NoSnapshotReliesOnAFolderWhoseSyncHasFailed) {
  fail_syncs_of("out", EIO);
  EXPECT_THAT(refusal_of(write_text), HasSubstr("Input/output error"));
  fail_syncs_of(".penstock", EIO);
  EXPECT_THAT(refusal_of([] { write_dataset(true); }), HasSubstr("Input/output error"));
  EXPECT_FALSE(fs::exists("out/00/a.csv"));
}

TEST_F(DiskErrors, ARenameThatWasNotSyncedIsRepeatedAfterALossOfPower) {
  {
    const Stream<Row> rows(loop);
    write_ids(rows, "out/%H/a.csv", rolled_by(&Row::time, {.max_rows = 1}));
    const Persistence state = rows.persist("state.db");
    rows.emit({1});
    loop.advance(1s);
    const fs::path hidden = hidden_folder();
    fs::copy(hidden, "before");
    fail_syncs_of("00", EIO);
    EXPECT_THAT(refusal_of([&] { rows.drain(); }), HasSubstr("cannot synchronise"));
    state.save();
    EXPECT_TRUE(fs::remove("out/00/a.csv"));
    fs::copy("before", hidden, fs::copy_options::recursive | fs::copy_options::skip_existing);
  }
  loop.run_pending();
  disk_errors = nullptr;
  write_dataset(false);
  EXPECT_EQ(published(), (Files{{"00/a.csv", "1\n"}}));
}

TEST_F(DiskErrors, AFileThatIsTakenAwayWhileItsSyncWaitsIsNotPublishedAgain) {
  write_ids(in, "out/%H/a.csv", rolled_by(&Row::time, {.max_rows = 1}));
  in.persist("state.db", {.every = 1s});
  fail_syncs_of("00", EMFILE);
  in.emit({1});
  loop.advance(5s);
  EXPECT_TRUE(fs::remove("out/00/a.csv"));
  disk_errors = nullptr;
  in.close();
  EXPECT_EQ(published(), Files());
  EXPECT_THAT(log.text, HasSubstr("'out' writes again"));
}

TEST_F(DiskErrors, TwoSinksNeverGetOneNameOnAFileSystemLikeNfs) {
  using detail::rolling::Moved;
  const auto publish = [&](const char* name) {
    folder.write(name, name);
    return detail::rolling::move_file(folder / name, folder / "out/a.csv", false);
  };
  std::optional<Moved> in_between;
  disk_errors = [&](DiskCall call, const fs::path& /*path*/) {
    if (call == DiskCall::kRename && !fs::exists("second")) in_between = publish("second");
    return call == DiskCall::kRenameWithFlags ? EINVAL : 0;
  };
  EXPECT_EQ(publish("first"), Moved::kDone);
  EXPECT_EQ(in_between, Moved::kNameIsTaken);
  EXPECT_EQ(publish("third"), Moved::kNameIsTaken);
  EXPECT_EQ(content_of("out/a.csv"), "first");
  EXPECT_EQ(std::distance(fs::directory_iterator("out"), {}), 1);
}

TEST_F(DiskErrors, AFolderOnAnotherMountFailsItsFirstRow) {
  const auto device_of = [](const char* path) { return detail::DiskFile(path, O_RDONLY).status().st_dev; };
  if (device_of(".") == device_of("/tmp")) GTEST_SKIP() << "TMPDIR must be on another mount than /tmp";
  std::string other = "/tmp/penstock-XXXXXX";
  ASSERT_NE(::mkdtemp(other.data()), nullptr);
  write_ids(in, "out/{key}/new/a.csv", rolled_by(&Row::key)).on_error(ErrorPolicy::skip());
  fs::create_directory_symlink(other, "out/far");
  in.emit({1, kMarch, "near"});
  EXPECT_THAT(refusal_of([&] { in.emit({2, kMarch, "far"}); }), HasSubstr("far', because it is on another mount"));
  fs::remove_all(other);
  in.close();
  EXPECT_EQ(published(), (Files{{"near/new/a.csv", "1\n"}}));
}

}  // namespace
}  // namespace penstock::rolled_tests
