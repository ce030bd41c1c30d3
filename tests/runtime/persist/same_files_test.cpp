// Files that are deleted, moved, copied or spelled differently, and ranges that change between two runs.
#include <optional>
#include <ranges>
#include <sstream>
#include <utility>
#include <vector>

#include "penstock/event_time.hpp"
#include "penstock/formats.hpp"
#include "runtime/files/file_identity.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {

struct NamedRow {
  std::string name;
};

namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

struct SameFiles : PersistCase {
  SameFiles() {
    set_log_handler([this](LogLevel level, std::string_view text) {
      if (level != LogLevel::kInfo) logged.append(text).append("\n");
    });
  }
  ~SameFiles() override { set_log_handler(nullptr); }

  struct Job {
    std::string in = "in";
    std::string out = "out";
    std::string bad = "bad";
    std::string state = "state.db";
    bool saves = true;  // before it crashes
    FilenamesOptions options = {};
    std::function<void(const std::string&)> then = [](const std::string& /*path*/) {};
  };

  static std::string checked_content(const std::string& path) {
    const std::string content = content_of(path);
    return content == "bad" ? throw Error("bad") : content;
  }

  // Writes the content of each file as a line, and crashes.
  static void run_job(Job job) {
    VirtualLoop loop;
    job.options.loop = loop;
    const auto files = filenames(job.in, job.options).named("in");
    files.map(checked_content).on_error(dead_letter_file(job.bad)).sink_to_textfile(job.out).named("out");
    files.sink(job.then);
    const Persistence state = files.persist(job.state, {.every = 1h});
    files.start();
    loop.advance(1s);
    if (job.saves) state.save();
    loop.advance(1s);
  }

  static void put(const std::filesystem::path& path, const std::string& content) {
    if (path.has_parent_path()) std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << content;
  }
  static void copy_folder(const char* from, const char* to) {
    std::filesystem::copy(from, to, std::filesystem::copy_options::recursive);
  }
  static long lines_in(const char* path) { return std::ranges::count(content_of(path), '\n'); }

  // Returns the elements of this run.
  template <class Range>
  static std::string emit_range(Range range, std::size_t most = 100) {
    std::ostringstream seen;
    const auto source = from_iterable(std::move(range)).named("range");
    source.sink([&](const auto& element) {
      seen << element << ' ';
      if (--most == 0) source.stop();
    });
    const Persistence state = source.persist("state.db");
    source.start();
    state.save();
    return seen.str();
  }

  std::string logged;
};

TEST_F(SameFiles, ADeletedOutputIsCreatedAgainWithItsHeader) {
  const Stream<NamedRow> rows;
  rows.pipe(to_csv("out.csv", {.buffer_bytes = 0}));
  rows.pipe(to_jsonl("out.jsonl", {.buffer_bytes = 1000}));
  rows.emit({"a"});
  for (const char* const name : {"out.csv", "out.jsonl"}) folder.remove(name);
  rows.emit({"b"});
  rows.close();
  EXPECT_EQ(content_of("out.csv"), "name\nb\n");
  EXPECT_EQ(content_of("out.jsonl"), "{\"name\":\"a\"}\n{\"name\":\"b\"}\n");
  EXPECT_THAT(logged, HasSubstr("'out.csv' was deleted or replaced"));
}

TEST_F(SameFiles, AFastStreamLosesNoLineAfterItsOutputWasDeleted) {
  const Stream<int> numbers;
  numbers.sink_to_textfile("out");
  for (int i = 0; i < 1000; ++i) numbers.emit(0);
  folder.remove("out");
  numbers.emit(1);
  numbers.emit(2);
  numbers.close();
  EXPECT_THAT(content_of("out"), ::testing::MatchesRegex("(0\n)*1\n2\n"));
}

TEST_F(SameFiles, ARenamedOutputGetsLinesUntilAnotherFileHasItsName) {
  const Stream<int> numbers;
  numbers.sink_to_textfile("out");
  folder.rename("out", "old");
  numbers.emit(1);
  put("out", "");
  numbers.emit(2);
  EXPECT_EQ(content_of("old") + "|" + content_of("out"), "1\n|2\n");
}

TEST_F(SameFiles, ALineFailsIfItsFolderIsGoneOrItsFileIsPersisted) {
  put("sub/out", "");
  const Stream<int> plain;
  plain.sink_to_textfile("sub/out");
  std::filesystem::remove_all("sub");
  EXPECT_THROW(plain.emit(1), Unavailable);

  const Stream<int> numbers;
  numbers.sink_to_textfile("out").named("out");
  const Persistence state = numbers.persist("state.db");
  folder.rename("out", "old");
  put("out", "");
  EXPECT_THROW(numbers.emit(1), Unavailable);
  EXPECT_THAT(refusal_of([&] { state.save(); }), HasSubstr("'out' was deleted or replaced"));
}

TEST_F(SameFiles, AFileMovesOnlyWhenASnapshotHasIt) {
  put("in/x/a", "a");
  run_job({.in = "in/*/*", .saves = false, .options = {.move_to = "done"}});
  EXPECT_EQ(content_of("in/x/a"), "a");
  run_job({.in = "in/*/*", .options = {.move_to = "done"}});
  EXPECT_TRUE(std::filesystem::is_empty("in/x"));
  EXPECT_EQ(content_of("done/x/a"), "a");
  EXPECT_EQ(content_of("out"), "a\n");
  EXPECT_THAT(logged, IsEmpty());
}

TEST_F(SameFiles, TheNextRunRemovesAFileThatTheLastSnapshotHas) {
  put("in/a", "a");
  run_job({});
  put("in/b", "b");
  run_job({.saves = false, .options = {.remove = true}});
  EXPECT_FALSE(std::filesystem::exists("in/a"));
  EXPECT_EQ(content_of("in/b"), "b");
  EXPECT_EQ(content_of("out"), "a\nb\n");
}

TEST_F(SameFiles, AnIncompleteFileIsNeitherSavedNorMoved) {
  put("in/a", "a");
  std::ofstream writer("in/b");
  writer << "b" << std::flush;
  const Job job{.options = {.move_to = "done", .settle_time = 100ms}};
  run_job(job);
  EXPECT_EQ(content_of("out"), "a\n");
  writer << "b";
  writer.close();
  run_job(job);
  EXPECT_EQ(content_of("out"), "a\nbb\n");
  EXPECT_EQ(content_of("done/a") + content_of("done/b"), "abb");
  EXPECT_THAT(logged, IsEmpty());
}

TEST_F(SameFiles, EachRunWithoutWatchEmitsTheNewFilesAndEnds) {
  const auto run_once = [](FilenamesOptions options) {
    options.watch = false;
    const auto files = filenames("in", options).named("in");
    files.map(checked_content).sink_to_textfile("out").named("out");
    files.persist("state.db");
    return run(files);
  };
  put("in/b", "b");
  EXPECT_EQ(run_once({}), 0);
  put("in/a", "a");
  EXPECT_EQ(run_once({.settle_time = 0s}), 0);
  put("in/c", "c");
  EXPECT_EQ(run_once({.move_to = "done"}), 0);
  EXPECT_TRUE(std::filesystem::is_empty("in"));
  EXPECT_THAT(logged, IsEmpty());
  EXPECT_EQ(run_once({.move_to = "done"}), 0);
  EXPECT_THAT(logged, HasSubstr("no file matches"));
  EXPECT_EQ(content_of("out"), "b\na\nc\n");
}

TEST_F(SameFiles, AFileStaysIfItsTargetExistsOrItHasGrownOrFailed) {
  for (const std::string name : {"taken", "grows", "fails"}) put("in/" + name, name);
  put("done/taken", "other");
  const auto then = [this](const std::string& path) {
    if (path == "in/grows") folder.append(path, "!");
    if (path == "in/fails") throw Error("fails");
  };
  for (int run = 0; run < 2; ++run) {
    VirtualLoop loop;
    std::string errors;
    const auto files = filenames("in", {.loop = loop, .move_to = "done"}).named("in");
    files.sink(then);
    files.set_error_handler([&](const std::exception_ptr& error) { errors += Failure{error, ""}.message(); });
    files.persist("state.db", {.every = 1s});
    files.start();
    loop.advance(5s);
    EXPECT_THAT(errors, HasSubstr("done/taken': File exists"));
    EXPECT_THAT(errors, HasSubstr("it had 5 bytes when it was emitted, and has 6 now"));
  }
  EXPECT_EQ(content_of("in/taken") + content_of("in/grows") + content_of("in/fails"), "takengrows!fails");
  EXPECT_EQ(content_of("done/taken"), "other");
}

TEST_F(SameFiles, RemovingNeedsSnapshotsThatStoreNoPaths) {
  VirtualLoop loop;
  const auto files = filenames("in", {.loop = loop, .remove = true}).named("in");
  files.buffer(2).partition(2).named("pairs").sink([](const auto& /*pair*/) {});
  EXPECT_THAT(refusal_of([&] { files.start(); }), HasSubstr("Call persist() before start()"));
  EXPECT_THAT(refusal_of([&] { files.persist("state.db"); }), HasSubstr("'pairs' may still store their paths"));
  EXPECT_THROW(filenames("in", {.move_to = "done", .remove = true}), Error);
}

TEST_F(SameFiles, ARestartNamesTheFilesThatWereRemovedBeforeASnapshot) {
  const auto remove = [this](const std::string& path) { folder.remove(path); };
  put("in/a", "a");
  run_job({.then = remove});
  put("in/b", "b");
  put("in/c", "c");
  run_job({.saves = false, .then = remove});
  EXPECT_THAT(logged, IsEmpty());
  run_job({});
  EXPECT_THAT(std::exchange(logged, ""), HasSubstr("has lost the results of 'in/b' and 1 more"));
  run_job({});
  EXPECT_THAT(logged, IsEmpty());
}

TEST_F(SameFiles, ARunSaysHowManyLinesOfTheLastOneAreMissing) {
  for (const int count : {3, 3, 1}) {
    EXPECT_THAT(logged, IsEmpty());
    const Stream<int> numbers;
    numbers.sink_to_textfile("out").named("out");
    numbers.persist("state.db");
    for (int i = 0; i < count; ++i) numbers.emit(i);
  }
  EXPECT_THAT(logged, HasSubstr("'out' back to its snapshot, and 2 of these lines were not written again"));
}

TEST_F(SameFiles, EverySpellingContinuesTheSameJob) {
  put("in/a", "a");
  put("in/b", "bad");
  std::filesystem::create_directory_symlink(".", "link");
  for (const bool saves : {false, true}) {
    for (const std::string& start : {std::string(), std::string("./"), folder.string() + "/", std::string("link/")}) {
      for (const char* const in : {"in", "in/", "in/*", "in/../in//?"}) {
        run_job({.in = start + in, .out = start + "out", .bad = start + "bad", .saves = saves});
        EXPECT_EQ(content_of("out"), "a\n") << start << in;
        EXPECT_EQ(lines_in("bad"), 1) << start << in;
      }
    }
  }
  EXPECT_THAT(logged, IsEmpty());
}

TEST_F(SameFiles, AJobContinuesWhereItWasCopiedOrMoved) {
  const auto run_in = [](const std::string& job, bool saves) {
    run_job({job + "/in", job + "/out", job + "/bad", job + "/state.db", saves});
  };
  put("job/in/a", "a");
  run_in("job", true);
  put("job/in/b", "b");
  put("job/in/c", "bad");
  run_in("job", false);
  copy_folder("job", "copy");
  run_in("copy", true);
  EXPECT_THAT(logged, HasSubstr("skips the copies"));
  folder.rename("job", "moved");
  run_in("moved", true);
  EXPECT_EQ(content_of("copy/out") + content_of("moved/out"), "a\nb\na\nb\n");
  EXPECT_EQ(lines_in("copy/bad"), 1);
  EXPECT_EQ(lines_in("moved/bad"), 1);
}

TEST_F(SameFiles, AnotherFolderHasItsOwnFilesUnlessTheyMayBeCopies) {
  put("in/a", "a");
  run_job({});
  put("other/a", "x");
  run_job({.in = "other"});
  run_job({});
  EXPECT_EQ(content_of("out"), "a\nx\n");
  put("grown/a", "a and more");
  EXPECT_THAT(refusal_of([] { run_job({.in = "grown"}); }), HasSubstr("cannot tell whether these are copies"));
}

TEST_F(SameFiles, AnotherWorkingFolderKeepsItsForeignFiles) {
  put("in/a", "a");
  const Job job{.in = folder / "in", .state = folder / "state.db", .saves = false};
  run_job(job);
  for (const std::string name : {"out", "bad"}) {
    const InFolder other;
    put(name, "foreign\n");
    EXPECT_THAT(refusal_of([&] { run_job(job); }), HasSubstr("is not the one that it has written"));
    EXPECT_EQ(content_of(name), "foreign\n");
    EXPECT_EQ(content_of(folder / "out"), "a\n");
  }
}

TEST_F(SameFiles, AForeignFileWithTheSameHeaderIsNotCutBack) {
  const auto begin = [] {
    const Stream<NamedRow> rows;
    rows.pipe(to_csv("out.csv")).named("out");
    rows.persist("state.db");
  };
  begin();
  put("new", "name\nforeign\n");
  folder.rename("new", "out.csv");
  EXPECT_THAT(refusal_of(begin), HasSubstr("shorten the copy to 5 bytes"));
  EXPECT_EQ(content_of("out.csv"), "name\nforeign\n");
}

TEST_F(SameFiles, TwoRolesOnOnePathAreRefused) {
  put("in/a", "a");
  put("kept", "line\n");
  std::filesystem::create_symlink("kept", "link");
  const auto refusal = [](const Job& job) { return refusal_of([&] { run_job(job); }); };
  EXPECT_THAT(refusal({.out = "link", .state = "./kept"}), HasSubstr("the state file, and also the output of 'out'"));
  EXPECT_THAT(refusal({.bad = "state.db-wal"}), HasSubstr("a part of the state file"));
  EXPECT_THAT(refusal({.state = "in/state.db"}), HasSubstr("because it matches 'in'"));
  EXPECT_THAT(refusal({.options = {.move_to = "in/done/"}}), HasSubstr("because it matches 'in'"));
  EXPECT_THAT(refusal({.in = "./in/*.txt", .out = "in/out.txt"}), HasSubstr("because it matches"));
  EXPECT_EQ(refusal({.in = "in/?", .out = "in/out.txt", .state = "in/state.db"}), "nothing was refused");

  const auto lines = from_textfile("kept").named("in");
  lines.sink_to_textfile("link", {.truncate = true}).named("out");
  EXPECT_THAT(refusal_of([&] { lines.persist("other.db"); }), HasSubstr("and also the input of 'in'"));
  EXPECT_EQ(content_of("kept"), "line\n");
}

TEST_F(SameFiles, TheNamesOfAnEarlierReleaseAreLoaded) {
  put("in/a", "a");
  put("in/b", "b");
  {
    detail::SavedTable<int> table;
    std::optional<detail::SavedTable<int>::Row> row;
    const auto saves = [&](SavedState& saved) {
      const auto write = [&](int& /*value*/) {
        std::string path = "./in/a";
        detail::FileStamp stamp = *detail::FileStamp::of(path);
        saved.text(path);
        saved.numbers(stamp.inode, stamp.born, stamp.generation, stamp.changed);
      };
      table.saves(saved, 0, write, [] {});
    };
    VirtualLoop loop;
    const auto body = [](Emitter<std::string> out) { return out.pause(1h); };
    const auto old = detail::make_coroutine_source<std::string>("filenames", body, {.loop = loop, .saves = saves});
    const Persistence state = old.named("in").persist("state.db");
    row.emplace(table, 0);
    state.save();
  }
  for (int run = 0; run < 2; ++run) run_job({});
  EXPECT_EQ(content_of("out"), "b\n");
}

TEST_F(SameFiles, ACopyDoesNotReadItsOldRotatedFilesAgain) {
  const auto read = [](const std::string& job) {
    VirtualLoop loop;
    const auto lines = from_textfile(job + "/log", {.tail = true, .loop = loop}).named("in");
    lines.sink_to_textfile(job + "/out").named("out");
    lines.persist(job + "/state.db");
    lines.start();
    loop.advance(1min);
  };
  put("job/log.1", "old\n");
  put("job/log", "");
  read("job");
  if (detail::stamp_of_target("job").born == 0) GTEST_SKIP() << "the file system has no times of birth";
  // The clock of the files is coarse.
  const std::chrono::nanoseconds saved = std::chrono::system_clock::now().time_since_epoch();
  do {
    std::filesystem::remove_all("copy");
    copy_folder("job", "copy");
  } while (std::cmp_less_equal(detail::stamp_of_target("copy").born, saved.count()));
  EXPECT_THAT(refusal_of([&] { read("copy"); }), HasSubstr("Copy the folder with cp -a"));
  EXPECT_EQ(content_of("copy/out"), "");
}

TEST_F(SameFiles, AListMayOnlyGrow) {
  using List = std::vector<std::string>;
  EXPECT_EQ(emit_range(List{"b", "c"}), "b c ");
  for (const List& list : {List{"a", "b", "c"}, List{"c", "b"}, List{"b", "x", "d"}})
    EXPECT_THAT(refusal_of([&] { emit_range(list); }), HasSubstr("the first 2 elements of its range are not"));
  EXPECT_EQ(emit_range(List{"b", "c", "d"}), "d ");
  EXPECT_EQ(emit_range(List{"b", "c", "d", "e"}), "e ");
}

TEST_F(SameFiles, AComputedRangeIsComparedAtAFewPositions) {
  int calls = 0;
  const auto counted = [&calls](long x) { return ++calls, x; };
  emit_range(std::views::iota(0L) | std::views::transform(counted), 5000);
  calls = 0;
  EXPECT_EQ(emit_range(std::views::iota(0L) | std::views::transform(counted), 1), "5000 ");
  EXPECT_LT(calls, 30);
  EXPECT_THAT(refusal_of([] { emit_range(std::views::iota(1L), 1); }), HasSubstr("are not the ones"));
  EXPECT_EQ(emit_range(std::views::iota(0L), 1), "5001 ");
}

TEST_F(SameFiles, ARangeWhoseFunctionVariesContinuesWithAWarning) {
  const auto shifted = [](long by) {
    return std::views::iota(0L) | std::views::transform([by](long n) { return n + by; });
  };
  EXPECT_EQ(emit_range(shifted(0), 2), "0 1 ");
  EXPECT_EQ(emit_range(shifted(10), 1), "12 ");
  EXPECT_THAT(logged, HasSubstr("'range' continues at its position, but the first 2 elements"));
}

TEST_F(SameFiles, AFileStaysIfItWasOverwrittenWithTheSameLength) {
  put("in/a", "1");
  run_job({.options = {.remove = true}, .then = [](const std::string& path) {
             const auto emitted = detail::FileStamp::of(path).value();
             while (!detail::FileStamp::of(path)->was_written_after(emitted))
               put(path, "2");  // until the coarse clock has moved
           }});
  EXPECT_EQ(content_of("in/a"), "2");
}

TEST_F(SameFiles, RemovingRefusesAWindowOfPaths) {
  const auto files = filenames("in", {.remove = true}).named("in");
  files.event_time([](const std::string&) { return EventTime(); }).tumbling(1s).collect().named("paths");
  EXPECT_THAT(refusal_of([&] { files.persist("state.db"); }), HasSubstr("'paths' may still store their paths"));
}

TEST_F(SameFiles, ARestoredStateFileDoesNotEmptyTheOutputOfAnotherFolder) {
  std::filesystem::create_directories("first/in");
  run_job({.in = "first/in", .out = "first/out", .bad = "first/bad", .state = "first/state.db"});
  put("second/out", "foreign\n");
  std::filesystem::copy("first/state.db", "second/state.db");
  std::filesystem::remove_all("first");
  EXPECT_THAT(refusal_of([] {
                run_job({.in = "second/in", .out = "second/out", .bad = "second/bad", .state = "second/state.db"});
              }),
              HasSubstr("is not the one that it has written"));
  EXPECT_EQ(content_of("second/out"), "foreign\n");
}

TEST_F(SameFiles, ARangeThatCanBeReadOnlyOnceIsComparedToo) {
  const auto emit_text = [](const char* text) {
    std::istringstream in(text);
    return emit_range(std::views::istream<int>(in));
  };
  EXPECT_EQ(emit_text("1 2"), "1 2 ");
  EXPECT_THAT(refusal_of([&] { emit_text("1 3 4"); }), HasSubstr("are not the ones"));
  EXPECT_THAT(refusal_of([&] { emit_text("1"); }), HasSubstr("has 1 elements, but the snapshot has recorded 2"));
  EXPECT_EQ(emit_text("1 2 3"), "3 ");
}

}  // namespace
}  // namespace penstock::persist_tests
