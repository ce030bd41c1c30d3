// Decisions that depend on the other nodes of a graph: removing files, reading the own output, and the tables of look_up().
#include <algorithm>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "penstock/formats.hpp"
#include "penstock/own_node.hpp"
#include "penstock/virtual_loop.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests {

struct ShopVisit {
  std::chrono::sys_days day;
  std::string shop;
};

namespace {

using ::testing::HasSubstr;

// Its kind is that of a node that reads files.
class PathRelay : public Operator<PathRelay, std::string, std::string> {
 public:
  PathRelay(const NodeContext& context, bool stores) : Operator(context, "map"), stores_(stores) {}
  void receive(const std::string& path, Delivery& delivery) { push_down(last_ = path, delivery); }
  void saves(SavedState& saved) override {
    if (stores_) saved.text(last_);
  }

 private:
  const bool stores_;
  std::string last_;
};

struct RemovedInput : PersistCase {
  std::string refusal() const {
    return refusal_of([this] { files.persist("state.db"); });
  }
  static bool is_last(const std::string& path) { return path.empty(); }

  VirtualLoop loop;
  const Stream<std::string> files = filenames("in", {.loop = loop, .remove = true}).named("in");
};

TEST_F(RemovedInput, PathsPassThroughTakeUntil) {
  files.take_until(is_last).named("until").partition(10).named("tens");
  EXPECT_THAT(refusal(), HasSubstr("'tens' may still store their paths"));
}

TEST_F(RemovedInput, PathsMayPassThroughACustomNode) {
  files.handle(files.attach<PathRelay>(false)).partition(10).named("tens");
  EXPECT_THAT(refusal(), HasSubstr("'tens' may still store their paths"));
}

TEST_F(RemovedInput, TheStateOfACustomNodeMayHavePaths) {
  files.handle(files.attach<PathRelay>(true)).named("custom");
  EXPECT_THAT(refusal(), HasSubstr("'custom' may still store their paths"));
}

TEST_F(RemovedInput, TheContentsOfFilesMayBeStored) {
  files.handle(files.attach<PathRelay>(false))
      .take_until(is_last)
      .named("until")
      .buffer(1)
      .map(content_of)
      .partition(10)
      .named("tens");
  files.sink_to_textfile("paths").named("paths");
  EXPECT_EQ(refusal(), "nothing was refused");
}

// The parameter says whether the graph is persisted.
struct OwnOutput : PersistCase, ::testing::WithParamInterface<bool> {
  OwnOutput() {
    std::filesystem::create_directory("in");
    folder.write("in/2025-a.csv", "day,shop\n2025-01-01,a\n2025-01-01,a\n");
  }

  std::string problem_of(const NodeHandle& node) {
    try {
      if (GetParam()) node.persist("state.db");
    } catch (const Error& refusal) {
      return refusal.what();
    }
    return run(node) == 0 ? "none" : problems.text;
  }
  std::string problem_of_dataset(const char* input, const char* output) {
    const auto by = rolled_by(&ShopVisit::day, {.max_rows = 1}).by(&ShopVisit::shop);
    return problem_of(from_csv<ShopVisit>(input, {.loop = loop}).named("in").pipe(to_csv(output, by)).named("out"));
  }
  Source<std::string> lines(const char* path) const { return from_textfile(path, {.loop = loop}).named(path); }

  LoggedProblems problems;
  VirtualLoop loop;
};
INSTANTIATE_TEST_SUITE_P(WithAndWithoutPersist, OwnOutput, ::testing::Bool());

TEST_P(OwnOutput, ASourceDoesNotReadItsDeadLetters) {
  for (const char* const input : {"in", "in/**/*.jsonl"}) {
    problems.text.clear();
    EXPECT_THAT(problem_of(lines(input).on_error(dead_letter_file("in/bad.jsonl"))), HasSubstr("the output of"));
  }
}

TEST_P(OwnOutput, ASourceDoesNotReadTheOutputOfAnotherBranch) {
  folder.write("other", "");
  const auto other = lines("other");
  other.sink_to_textfile("in/copy").named("out");
  EXPECT_THAT(problem_of(lines("in/**/*").union_with(other).named("both")), HasSubstr("the output of 'out'"));
}

TEST_P(OwnOutput, OneFileIsNotBothInputAndOutput) {
  std::filesystem::create_hard_link("in/2025-a.csv", "link");
  EXPECT_THAT(problem_of(lines("in/2025-a.csv").sink_to_textfile("link").named("out")),
              HasSubstr("the output of 'out'"));
}

TEST_P(OwnOutput, ALinkToAFileDoesNotLeadToIt) {
  folder.write("out.csv", "");
  std::filesystem::create_symlink("../out.csv", "in/latest.csv");
  EXPECT_THAT(problem_of(lines("in").sink_to_textfile("out.csv").named("out")), HasSubstr("the output of 'out'"));
}

TEST_P(OwnOutput, ALinkToAFolderDoesNotLeadToIt) {
  std::filesystem::create_directory("data");
  folder.write("data/a.jsonl", "{}\n");
  std::filesystem::create_directory_symlink("../data", "in/shop");
  EXPECT_THAT(problem_of(lines("in/*/*.jsonl").on_error(dead_letter_file("data/bad.jsonl"))),
              HasSubstr("through a link"));
}

TEST_P(OwnOutput, FilenamesDoesNotEmitIt) {
  EXPECT_THAT(problem_of(filenames("in", {.loop = loop}).named("in").sink_to_textfile("in/names").named("out")),
              HasSubstr("the output of 'out'"));
}

TEST_P(OwnOutput, ADatasetPublishesNoFileWhoseTimeAndKeyMatchTheInput) {
  EXPECT_THAT(problem_of_dataset("in/2025*a.csv", "in/%F-{shop}.csv"), HasSubstr("the output of 'out'"));
  EXPECT_FALSE(std::filesystem::exists("in/2025-01-01-a.csv"));
  EXPECT_EQ(problem_of_dataset("in/2025-?.csv", "in/%F-{shop}.csv"), "none");
  EXPECT_EQ(std::ranges::distance(std::filesystem::directory_iterator("in")), 3)
      << "the input, and a file for each row";
}

TEST_P(OwnOutput, ALinkToAFileOfADatasetCausesAWarning) {
  std::filesystem::create_directories("out/b");
  for (const std::string name : {"0-other.csv", "2024-01-01.part000002.csv"}) {
    folder.write("out/b/" + name, "day,shop\n2025-01-02,a\n");
    std::filesystem::create_symlink("../out/b/" + name, "in/" + name);
  }
  EXPECT_EQ(problem_of_dataset("in", "out/{shop}/%F.csv"), "none");
  EXPECT_THAT(problems.text, HasSubstr("part000002.csv'. That file is in the dataset of 'out'"));
}

TEST_P(OwnOutput, ADatasetMayOverlapWithTheInputForKeysThatDoNotOccur) {
  EXPECT_EQ(problem_of_dataset("in/*.csv", "{shop}/%F.csv"), "none");
}

struct FileTable : PersistCase {
  using Lines = Stream<std::string>;

  FileTable() {
    std::filesystem::create_directory("table");
    folder.write("table/rows", "a1\nb1\n");
    folder.write("in", "a\nb\n");
  }

  // Returns the rows that this run has found, or the refusal.
  static std::string look_up_in(const char* path, const std::function<Lines(const Lines&)>& prepare = std::identity()) {
    const VirtualLoop loop;
    std::string found;
    const auto key = [](const std::string& line) { return line.front(); };
    const auto elements = from_textfile("in", {.loop = loop}).named("in");
    const Lines rows = elements.look_up(prepare(from_textfile(path, {.loop = loop}).named("table")))
                           .by(key, key)
                           .named("join")
                           .map([](const std::pair<std::string, std::optional<std::string>>& pair) {
                             return pair.second.value_or("?");
                           });
    rows.sink([&found](const std::string& row) { found += row; });
    rows.partition(10)
        .named("tens")
        .map([](const auto& ten) { return std::to_string(ten.size()); })
        .sink_to_textfile("out")
        .named("out");
    try {
      elements.persist("state.db", {.every = 1h});
    } catch (const Error& refusal) {
      return refusal.what();
    }
    EXPECT_EQ(run(elements), 0);
    return found;
  }
  static Lines slowly(const Lines& rows) { return rows.rate_limit(1s); }
  static Lines queued(const Lines& rows) { return slowly(rows.buffer(10)); }

  LoggedProblems problems;
};

TEST_F(FileTable, AFinishedJobDoesNotRepeatTheElementsThatHaveWaited) {
  for (const char* const path : {"table", "table/rows"}) {
    for (const auto prepare : {slowly, queued}) {
      for (const char* const file : {"state.db", "state.db-wal", "out"}) std::filesystem::remove(file);
      EXPECT_EQ(look_up_in(path, prepare), "a1b1") << path;
      EXPECT_EQ(look_up_in(path, prepare), "") << path;
      EXPECT_EQ(content_of("out"), "2\n");
    }
  }
}

TEST_F(FileTable, TheNextRunContinuesABatchOfElementsThatHaveWaited) {
  EXPECT_EQ(look_up_in("table", queued), "a1b1");
  folder.write("in", "a\nb\na\n");
  EXPECT_EQ(look_up_in("table", queued), "a1");
  EXPECT_EQ(content_of("out"), "3\n");
}

TEST_F(FileTable, TheNextRunContinuesATotalBesideTheTable) {
  const auto with_total = [](const Lines& rows) {
    rows.total().count().named("count").sink_to_textfile("count").named("counted");
    return slowly(rows);
  };
  look_up_in("table", with_total);
  folder.write("table/more", "c1\n");
  look_up_in("table", with_total);
  EXPECT_EQ(content_of("count"), "3\n");
}

TEST_F(FileTable, AnEditedFileIsReadAgain) {
  EXPECT_EQ(look_up_in("table/rows"), "a1b1");
  folder.write("table/rows", "a22\n");
  folder.write("in", "a\nb\na\n");
  EXPECT_EQ(look_up_in("table/rows"), "a22");
  EXPECT_EQ(look_up_in("table/rows"), "");
  EXPECT_EQ(problems.text, "");
}

TEST_F(FileTable, AnEditOfTheSameLengthInTheMiddleIsNoticed) {
  const std::string padding = std::string(10'000, 'b') + "\n";
  folder.write("table/rows", padding + "a1\n" + padding);
  look_up_in("table/rows");
  folder.write("table/rows", padding + "a2\n" + padding);
  std::filesystem::last_write_time("table/rows",
                                   std::filesystem::file_time_type::clock::now());  // the usual one is coarse
  folder.write("in", "a\nb\na\n");
  EXPECT_EQ(look_up_in("table/rows"), "a2");
}

TEST_F(FileTable, AnEditBeforeTheLastSnapshotOrWithANewRowIsNoticed) {
  const std::string padding = std::string(10'000, 'b') + "\n";
  folder.write("table/rows", padding + "a1\n" + padding);
  look_up_in("table/rows");
  folder.write("table/rows", padding + "a2\n" + padding);
  std::filesystem::last_write_time("table/rows", std::filesystem::file_time_type::clock::now() - 1h);
  folder.write("in", "a\nb\na\n");
  EXPECT_EQ(look_up_in("table/rows"), "a2");
  folder.write("table/rows", padding + "a3\n" + padding + "c1\n");
  folder.write("in", "a\nb\na\na\n");
  EXPECT_EQ(look_up_in("table/rows"), "a3");
}

TEST_F(FileTable, AnEditedFileIsRefusedIfAnotherNodeWouldGetItsRowsTwice) {
  const auto with_copy = [](const Lines& rows) {
    rows.sink_to_textfile("copy").named("copy");
    return rows;
  };
  EXPECT_EQ(look_up_in("table/rows", with_copy), "a1b1");
  folder.write("table/rows", "a22\n");
  EXPECT_THAT(look_up_in("table/rows", with_copy), HasSubstr("cannot continue with 'table'"));
}

}  // namespace
}  // namespace penstock::persist_tests
