// Tests compression, pipes, tails and rotation, which the three sources of files share.
#include <unistd.h>

#include <cstdlib>

#include "tests/runtime/formats/formats_case.hpp"

namespace penstock::testing {
namespace {

class Files : public FormatsCase {
 protected:
  std::string compressed(const std::string& program, const std::string& text) {
    folder.write("plain", text);
    EXPECT_EQ(std::system((program + " -c <" + (folder / "plain").string() + " >" + path).c_str()), 0);
    return content();
  }
  static std::string rows(int count) {
    std::string text;
    for (int id = 0; id < count; ++id) text += std::to_string(id) + ",tea\n";
    return text;
  }
};

TEST_F(Files, AreDecompressed) {
  for (const std::string program : {"gzip", "zstd -q", "zstd -q --long=30"}) {
    const std::string start = compressed(program, "id,item\n" + rows(20'000) + "7,ri");
    EXPECT_EQ(csv(start + compressed(program, "ce")).size(), 20'001U);
    EXPECT_THAT(records.back(), HasSubstr("rice"));
    EXPECT_EQ(read(from_textfile(path, {.loop = loop})).size(), 20'002U);
    EXPECT_EQ(jsonl(compressed(program, R"({"id":1,"item":"a"})")).size(), 1U);
    EXPECT_THAT(csv(compressed(program, "")), IsEmpty());

    EXPECT_THAT(csv(start.substr(0, start.size() - 3)).at(0), HasSubstr("the compressed file is incomplete"));
    EXPECT_THAT(csv(start + "garbage!").at(0), HasSubstr("cannot decompress the file"));
    EXPECT_THAT(bad, IsEmpty());
  }
}

TEST_F(Files, ThatAreMissingOrDamagedCanBeCaughtByOneType) {
  const auto run_to_end = [this](const auto& source) {
    source.sink([](const auto&) {});
    source.start();
    loop.run();
    source.drain();
  };
  EXPECT_THROW(run_to_end(from_textfile(path + ".missing", {.loop = loop})), InputFileError);
  EXPECT_THROW(run_to_end(from_csv<Order>(path + ".missing", {.loop = loop})), InputFileError);
  EXPECT_THROW(run_to_end(from_csv<Order>(path + ".missing", {.loop = loop})), Unavailable);
  EXPECT_THROW(run_to_end(from_csv<Order>(path + ".missing/*.csv", {.loop = loop})), InputFileError);
  folder.write("file", compressed("gzip", "id,item\n" + rows(100)).substr(0, 50));
  EXPECT_THROW(run_to_end(from_csv<Order>(path, {.loop = loop})), InputFileError);
}

TEST_F(Files, HaveAHeaderAfterEachRotation) {
  folder.write("file", "id,item\n1,old\n2,unfini");
  const auto source = from_csv<Order>(path, {.tail = true, .from_end = true, .loop = loop});
  watch(source);
  source.start();
  loop.advance(1s);
  EXPECT_THAT(records, IsEmpty());
  folder.append("file", "shed\nx,bad\n");
  folder.rename("file", "file.1");
  folder.write("file", "item;id\nnew;3\n");
  loop.advance(1s);
  source.close();
  EXPECT_THAT(records, ElementsAre(R"({"id":2,"item":"unfinished","unit_price":null})",
                                   R"({"id":3,"item":"new","unit_price":null})"));
  EXPECT_THAT(bad, ElementsAre("line 4, column 'id': 'x' is not a number"));
}

TEST_F(Files, DeliverALateRowOfARotatedFile) {
  folder.write("file", "id,item\n");
  const auto source = from_csv<Order>(path, {.tail = true, .loop = loop});
  watch(source);
  source.start();
  loop.advance(1s);
  folder.rename("file", "file.1");
  folder.write("file", "id,item\n");
  for (const char* piece : {"", "1,written in two piece", "s\n"}) {
    folder.append("file.1", piece);
    loop.advance(2s);
  }
  EXPECT_THAT(records, ElementsAre(HasSubstr("written in two pieces")));
}

TEST_F(Files, WithAWrongHeaderStopATail) {
  folder.write("file", "a,b\n1,2\n");
  EXPECT_EQ(run(from_csv<Order>(path, {.tail = true, .loop = loop})), 1);
  EXPECT_THAT(logged, HasSubstr("the file has no column 'id', 'item'"));
}

TEST_F(Files, ContinueAfterAStop) {
  folder.write("file", "id,item\n" + rows(20'000));
  const auto source = from_csv<Order>(path, {.loop = loop});
  int next = 0;
  source.sink([&](const Order& order) {
    EXPECT_EQ(order.id, next++);
    if (next % 7000 == 0) source.stop();
  });
  for (const int expected : {7000, 14'000, 20'000}) {
    source.start();
    source.drain();
    EXPECT_EQ(next, expected);
  }
}

TEST_F(Files, MayBeStandardInput) {
  const int before = dup(STDIN_FILENO);
  for (const bool is_csv : {true, false}) {
    int ends[2];
    ASSERT_EQ(pipe(ends), 0);
    dup2(ends[0], STDIN_FILENO);
    close(ends[0]);
    std::promise<void> first;
    int count = 0;
    const auto note = [&](const auto&) {
      if (++count == 1) first.set_value();
    };
    const Sink sink = is_csv ? from_csv<Order>("-").sink(note) : from_textfile("-").sink(note);
    sink.start();
    ASSERT_EQ(write(ends[1], "id,item\n1,a\n2,", 14), 14);
    EXPECT_TRUE(arrives(first.get_future()));  // before the end of the input
    ASSERT_EQ(write(ends[1], "b", 1), 1);
    close(ends[1]);
    sink.drain();
    EXPECT_EQ(count, is_csv ? 2 : 3);
  }
  dup2(before, STDIN_FILENO);  // NOLINT(clang-analyzer-unix.StdCLibraryFunctions): with -1, it only fails
  close(before);
}

}  // namespace
}  // namespace penstock::testing
