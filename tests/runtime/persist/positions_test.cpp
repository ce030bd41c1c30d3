// Sources and sinks of files across a restart.
#include <cstdlib>

#include "penstock/formats.hpp"
#include "tests/runtime/file_support.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {

struct Booking {
  std::chrono::year_month_day day;
  std::string text;
  double amount = 0;
};

namespace {

using ::testing::HasSubstr;

struct Positions : PersistCase {
  // Reads for this time, one element in each second, and then crashes.
  template <class Make>
  static void read_for(Duration time, Make make_source) {
    VirtualLoop loop;
    const Stream<std::string> lines = make_source(loop);
    lines.rate_limit(1s).sink_to_textfile("out").named("out");
    lines.persist("state.db", {.every = 300ms});
    lines.start();
    loop.advance(time);
  }

  static void read_log(Duration time, FromTextfileOptions options = {.tail = true}) {
    read_for(time, [&](VirtualLoop& loop) {
      options.loop = loop;
      return from_textfile("app.log", options).named("log");
    });
  }

  // Returns the output of many short runs, and that of one.
  template <class Make>
  std::pair<std::string, std::string> in_pieces_and_whole(Make make_source) {
    for (int run = 0; run < 14; ++run) read_for(2500ms, make_source);
    read_for(1min, make_source);
    const std::string pieces = content_of("out");
    for (const char* const name : {"out", "state.db"}) folder.remove(name);
    read_for(1min, make_source);
    const std::string whole = content_of("out");
    for (const char* const name : {"out", "state.db"}) folder.remove(name);
    return {pieces, whole};
  }
};

TEST_F(Positions, ALogIsFoundAfterRotationsWhileTheProgramWasDown) {
  for (const bool tail : {true, false}) {
    const InFolder own;
    own.write("app.log", "a\nb\nc\nd\n");
    read_log(1500ms, {.tail = tail});
    own.rename("app.log", "app.log.3");
    own.append("app.log.3", "e");
    own.write("app.log.2", "f\n");
    own.write("app.log.1", "g\nh\ni\nj\n");
    own.write("app.log", "k\n");
    for (int run = 0; run < 3; ++run) read_log(2500ms, {.tail = tail});
    read_log(1min, {.tail = tail});
    EXPECT_EQ(content_of("out"), "a\nb\nc\nd\ne\nf\ng\nh\ni\nj\nk\n") << tail;
  }
}

TEST_F(Positions, ALogIsFoundInItsCopyAfterATruncation) {
  folder.write("app.log", "a\nb\n");
  read_log(1min);
  folder.append("app.log", "c\n");
  std::filesystem::copy_file("app.log", "app.log.1");
  folder.write("app.log", "longer than before\n");
  read_log(1min);
  EXPECT_EQ(content_of("out"), "a\nb\nc\nlonger than before\n");
}

TEST_F(Positions, AWriterMayStillUseTheRotatedFile) {
  folder.write("app.log", "a\n");
  read_log(1min);
  folder.rename("app.log", "app.log.1");
  folder.write("app.log", "b\n");
  read_log(1min);
  folder.append("app.log.1", "c\n");
  read_log(1min);
  EXPECT_EQ(content_of("out"), "a\nb\nc\n");
}

TEST_F(Positions, AnEmptyRotatedFileMayVanish) {
  folder.write("app.log", "");
  read_log(1s);
  folder.rename("app.log", "app.log.1");
  folder.write("app.log", "a\n");
  read_log(2s);
  folder.remove("app.log.1");
  folder.append("app.log", "b\n");
  read_log(1min);
  EXPECT_EQ(content_of("out"), "a\nb\n");
}

TEST_F(Positions, AnEmptyOrMissingLogMayBeRotatedWhileTheProgramIsDown) {
  for (const bool exists : {true, false}) {
    const InFolder own;
    own.write("app.log.9", "old\n");
    if (exists) own.write("app.log", "");
    read_log(1s);
    auto time = std::filesystem::file_time_type::clock::now();
    for (const char* const name : {"app.log.2", "app.log.1", "app.log.bak", "app.log"}) {
      own.write(name, std::string(name) + "\n");
      std::filesystem::last_write_time(name, time += 1us);
    }
    read_log(1min);
    read_log(1min);
    EXPECT_EQ(content_of("out"), "app.log.2\napp.log.1\napp.log\n") << exists;
  }
}

TEST_F(Positions, ARotatedFileIsNotSkippedBecauseItIsCompressedOrHasAWrongTime) {
  folder.write("app.log", "a\n");
  read_log(1min);
  auto time = std::filesystem::file_time_type::clock::now();
  folder.rename("app.log", "app.log.3");
  for (const std::string name : {"app.log.2.gz", "app.log.1", "app.log"}) {
    folder.write(name, name + "\n");
    std::filesystem::last_write_time(name, time += 1us);
  }
  EXPECT_THAT(refusal_of([] { read_log(1min); }), HasSubstr("app.log.2.gz' may have new lines, but it is compressed"));
  folder.rename("app.log.2.gz", "app.log.2");
  const auto right = std::filesystem::last_write_time("app.log.3");
  std::filesystem::last_write_time("app.log.3", time);
  EXPECT_THAT(refusal_of([] { read_log(1min); }), HasSubstr("app.log.2' may have new lines, but it is older"));
  std::filesystem::last_write_time("app.log.3", right);
  read_log(1min);
  EXPECT_EQ(content_of("out"), "a\napp.log.2.gz\napp.log.1\napp.log\n");
}

TEST_F(Positions, ABackupOrAnEarlierInputIsNoRotatedFile) {
  const auto read = [](const char* path) {
    read_for(1min, [path](VirtualLoop& loop) { return from_textfile(path, {.loop = loop}).named("log"); });
  };
  folder.write("app.log", "a\n");
  read("app.log");
  folder.rename("app.log", "app.log.bak");
  folder.write("app.log", "x\n");
  EXPECT_THAT(refusal_of([&] { read("app.log"); }), HasSubstr("is not the one"));
  folder.write("app.log", "a\nb\n");
  read("app.log");
  folder.write("other", "x\ny\nz\n");
  EXPECT_THAT(refusal_of([&] { read("other"); }), HasSubstr("is not the one"));
  folder.write("other", "a\nb\nc\n");
  read("other");
  EXPECT_EQ(content_of("out"), "a\nb\nc\n");
}

TEST_F(Positions, AShorterOrOtherInputIsRefused) {
  folder.write("app.log", "a\nb\n");
  read_log(1min);
  folder.write("app.log", "a\n");
  EXPECT_THAT(refusal_of([] { read_log(1min); }), HasSubstr("'app.log' has 2 bytes, so it is shorter than the 4"));
  folder.write("app.log", "x\ny\nz\n");
  EXPECT_THAT(
      refusal_of([] { read_log(1min); }),
      ::testing::ContainsRegex("is not the one that the snapshot has read.*START_AFRESH.*twice, drop its state"));
  folder.remove("app.log");
  EXPECT_THAT(refusal_of([] { read_log(1min); }), HasSubstr("is missing"));
  folder.write("app.log", "a\nb\nc\n");
  read_log(1min);
  EXPECT_EQ(content_of("out"), "a\nb\nc\n");
}

TEST_F(Positions, FromEndSkipsOnlyWhatExistedAtTheFirstRun) {
  folder.write("app.log", "old\nunfin");
  read_log(0s, {.tail = true, .from_end = true});
  folder.append("app.log", "ished\nnew\n");
  read_log(1min, {.tail = true, .from_end = true});
  EXPECT_EQ(content_of("out"), "unfinished\nnew\n");
}

TEST_F(Positions, ALogMayAppearAfterTheFirstRun) {
  read_log(1s);
  folder.write("app.log", "a\n");
  read_log(1min);
  EXPECT_EQ(content_of("out"), "a\n");
}

TEST_F(Positions, TextIsContinuedInEveryEncoding) {
  std::string text;
  std::u16string wide = u"\uFEFF";
  for (int i = 0; i < 30; ++i) {
    text += std::string(i == 7 ? 70'000 : 1, 'x') + std::to_string(i) + "\r\n";
    wide += u"\u00e4" + std::u16string(static_cast<std::size_t>(i), u'y') + u"\n";
  }
  folder.write("plain", "\xEF\xBB\xBF" + text + "last");
  folder.write("wide", testing::utf16(wide));
  ASSERT_EQ(std::system("gzip -k plain && zstd -q plain"), 0);
  for (const char* const path : {"plain", "wide", "plain.gz", "plain.zst"}) {
    const auto [pieces, whole] = in_pieces_and_whole([&](VirtualLoop& loop) {
      return from_textfile(path, {.max_line_bytes = 1000, .loop = loop, .encoding = path[0] == 'w' ? "utf-16" : ""})
          .named("in")
          .on_error(ErrorPolicy::skip());
    });
    EXPECT_EQ(pieces, whole) << path;
    EXPECT_EQ(std::ranges::count(whole, '\n'), 30) << path;
  }
}

TEST_F(Positions, CsvKeepsItsHeaderItsSpellingAndItsLineNumbers) {
  std::string csv = "A report\r\namount;day;text\r\n2,5;30.01.2026;first\r\n";
  for (int i = 0; i < 25; ++i)
    csv += i % 9 == 8 ? "oops;;\r\namount;day;text\r\n"
                      : "1.250;03.04.2026;\"K\xC3\xB6ln\n" + std::to_string(i) + "\"\r\n";
  folder.write("utf8.csv", csv);
  for (std::size_t at = 0; (at = csv.find("\xC3\xB6")) != std::string::npos;) csv.replace(at, 2, "\xF6");
  folder.write("latin.csv", csv);
  ASSERT_EQ(std::system("gzip -k utf8.csv"), 0);
  for (const char* const path : {"utf8.csv", "latin.csv", "utf8.csv.gz"}) {
    const auto [pieces, whole] = in_pieces_and_whole([&](VirtualLoop& loop) {
      const Stream<Failure> errors;
      const auto rows = from_csv<Booking>(path, {.encoding = path[0] == 'l' ? "latin1" : "", .loop = loop})
                            .named("in")
                            .on_error(ErrorPolicy::dead_letter(errors));
      return rows.map([](const Booking& row) { return to_json(row); })
          .union_with(errors.map(&Failure::message))
          .named("both");
    });
    EXPECT_EQ(pieces, whole) << path;
    EXPECT_THAT(whole, HasSubstr("{\"day\":\"2026-04-03\",\"text\":\"K\xC3\xB6ln\\n24\",\"amount\":1250")) << path;
    EXPECT_THAT(whole, HasSubstr("line 38")) << path;
  }
}

TEST_F(Positions, CsvKeepsItsLatestHeaderAndJsonItsPlaceInAnArray) {
  std::string csv;
  std::string json = "[";
  for (int i = 0; i < 24; ++i) {
    const std::string amount = std::to_string(i);
    if (i % 4 == 0) csv += i % 8 == 0 ? "day,text,amount\n" : "amount,text,day\n";
    csv += i % 8 < 4 ? "2026-01-02,t," + amount + "\n" : amount + ",t,2026-01-02\n";
    json += R"({"day":"2026-01-02","text":"t","amount":)" + amount + (i == 23 ? "}]" : i == 11 ? "}]\n[" : "},\n");
  }
  folder.write("in.csv", csv);
  folder.write("in.json", json);
  ASSERT_EQ(std::system("gzip -k in.csv in.json"), 0);
  for (const std::string path : {"in.csv", "in.csv.gz", "in.json", "in.json.gz"}) {
    const auto [pieces, whole] = in_pieces_and_whole([&](VirtualLoop& loop) {
      const auto rows = path.starts_with("in.csv") ? from_csv<Booking>(path, {.loop = loop})
                                                   : from_jsonl<Booking>(path, {.loop = loop});
      return rows.named("in").map([](const Booking& row) { return to_json(row); });
    });
    EXPECT_EQ(pieces, whole) << path;
    EXPECT_EQ(std::ranges::count(whole, '\n'), 24) << path;
  }
}

TEST_F(Positions, ACountOfRecordsIsRefusedIfOtherLinesAreRecordsNow) {
  folder.write("in.csv",
               "day,text,amount\n# a comment\n2026-01-02,a,1\n2026-01-02,b,2\n2026-01-02,c,3\n2026-01-02,d,4\n");
  ASSERT_EQ(std::system("gzip in.csv"), 0);
  const auto read = [](std::optional<char> comment) {
    read_for(1500ms, [&](VirtualLoop& loop) {
      const auto rows =
          from_csv<Booking>("in.csv.gz", {.loop = loop, .comment = comment}).named("in").on_error(ErrorPolicy::skip());
      return rows.map([](const Booking& row) { return to_json(row); });
    });
  };
  read(std::nullopt);
  EXPECT_THAT(refusal_of([&] { read('#'); }), HasSubstr("by counting records, so its options must stay"));
}

TEST_F(Positions, RecordFilesAndDeadLettersHaveEachLineOnce) {
  for (int i = 0; i < 12; ++i)
    folder.append("in.jsonl",
                  i % 4 == 1 ? "oops\n" : R"({"day":"2026-01-02","text":"t","amount":)" + std::to_string(i) + "}\n");
  const auto run_for = [](Duration time) {
    VirtualLoop loop;
    const auto rows = from_jsonl<Booking>("in.jsonl", {.loop = loop})
                          .named("in")
                          .on_error(dead_letter_file("bad", {.truncate = true}));
    const auto even =
        rows.buffer(2)
            .rate_limit(1s)
            .map([](const Booking& row) { return row.amount == 3 || row.amount == 7 ? throw Error("odd") : row; })
            .on_error(dead_letter_file("bad", {.truncate = true}));
    even.pipe(to_csv("out.csv", {.truncate = true, .buffer_bytes = 100})).named("csv");
    even.pipe(to_jsonl("out.jsonl")).named("jsonl");
    rows.persist("state.db", {.every = 300ms});
    rows.start();
    loop.advance(time);
  };
  for (const Duration time : {0ms, 3500ms, 3500ms, 4500ms, 60'000ms}) run_for(time);
  std::string expected = "day,text,amount\n";
  for (const int amount : {0, 2, 4, 6, 8, 10, 11}) expected += "2026-01-02,t," + std::to_string(amount) + "\n";
  EXPECT_EQ(content_of("out.csv"), expected);
  EXPECT_EQ(std::ranges::count(content_of("out.jsonl"), '\n'), 7);
  EXPECT_EQ(std::ranges::count(content_of("bad"), '\n'), 5);
  EXPECT_THAT(content_of("bad"),
              ::testing::AllOf(HasSubstr("\"line\":2,"), HasSubstr("\"line\":6,"), HasSubstr("\"line\":10,")));
}

TEST_F(Positions, FilenamesEmitsEachFileOnceAndForgetsDeletedOnes) {
  const auto make = [](VirtualLoop& loop) { return filenames("in", {.loop = loop}).named("names"); };
  std::filesystem::create_directory("in");
  for (const char* const name : {"in/a", "in/b", "in/c", "in/d"}) folder.write(name, "");
  read_for(1500ms, make);
  read_for(1min, make);
  folder.append("in/a", "more");
  folder.remove("in/b");
  folder.write("in/new", "");
  folder.rename("in/new", "in/c");
  folder.write("in/e", "");
  read_for(1min, make);
  read_for(1min, make);
  EXPECT_EQ(content_of("out"), "in/a\nin/b\nin/c\nin/d\nin/c\nin/e\n");
}

TEST_F(Positions, AShorterRangeIsRefused) {
  const auto of_size = [](std::size_t size) {
    return [size](VirtualLoop& loop) {
      return from_iterable(std::vector<std::string>(size, "x"), {.loop = loop}).named("range");
    };
  };
  read_for(1min, of_size(3));
  EXPECT_THAT(refusal_of([&] { read_for(1min, of_size(2)); }),
              HasSubstr("has 2 elements, but the snapshot has recorded 3"));
}

}  // namespace
}  // namespace penstock::persist_tests
