// Rows that a sink gets encoded, as from a worker, give the same files as rows that it gets one by one.
#include <cstdlib>
#include <functional>
#include <random>
#include <vector>

#include "runtime/tasks/described.hpp"
#include "tests/runtime/rolled/support.hpp"

namespace penstock::rolled_tests {
namespace {

template <class T>
detail::EncodingSink& sink_after(const Stream<T>& stream) {
  return dynamic_cast<detail::EncodingSink&>(*detail::downstreams_of(*stream.pin()).front());
}

template <class T>
detail::SinkEncoder encoder_after(const Stream<T>& stream) {
  std::string description;
  EXPECT_TRUE(sink_after(stream).describe_encoder(description));
  return detail::made_from<detail::SinkEncoder>(description);
}

// Returns the size of the encoded rows.
template <class T>
std::size_t emit_encoded(const Stream<T>& stream, const VirtualLoop& loop, const std::vector<T>& rows) {
  const detail::SinkEncoder encoder = encoder_after(stream);
  std::string all;
  std::string packed;
  for (const T& row : rows) encoder.add(&row, all);
  encoder.pack(all, rows.size(), packed);
  const Stream<int> on_loop(loop);
  on_loop.sink([&](int) {
    detail::Delivery delivery;
    sink_after(stream).write_encoded(packed, delivery);
  });
  on_loop.emit(0);
  return packed.size();
}

Files decompressed_files() {
  Files files = published();
  for (auto& file : files) {
    if (!file.first.ends_with(".gz") && !file.first.ends_with(".zst")) continue;
    file.second.clear();
    const auto lines = from_textfile("out/" + file.first);
    lines.sink([&file](const std::string& line) { file.second += line + '\n'; });
    lines.start();
    lines.drain();
  }
  return files;
}

struct Encoders : persist_tests::PersistCase {
  using Attach = std::function<void(const Stream<Row>&)>;

  static Files files_of(const Attach& attach, bool encodes) {
    fs::remove_all("out");
    fs::create_directory("out");
    const VirtualLoop own;
    const Stream<Row> stream(own);
    attach(stream);
    const std::vector<std::string> keys{"", "#a", "b,\"c\"", std::string(100, 'd')};
    std::mt19937 random(1);
    long id = 0;
    for (const std::size_t size : {900U, 2U, 3U, 2000U, 900U, 2U, 900U}) {
      std::vector<Row> rows(size);
      for (Row& row : rows)
        row = {++id, kMarch + 24h * (random() % 3 / 2), keys[std::min<std::size_t>(random() % 9, 3)]};
      if (encodes && size > 2) emit_encoded(stream, own, std::exchange(rows, {}));
      for (const Row& row : rows) stream.emit(row);
    }
    stream.close();
    return decompressed_files();
  }

  template <class Pipe>
  static bool gives_same_files(const Pipe& pipe) {
    const Attach attach = [&](const Stream<Row>& rows) { rows.pipe(pipe); };
    const Files expected = files_of(attach, false);
    return !expected.empty() && files_of(attach, true) == expected;
  }

  VirtualLoop loop;
  const Stream<Row> in{loop};
};

TEST_F(Encoders, SingleFilesHaveTheSameBytes) {
  EXPECT_TRUE(gives_same_files(to_jsonl("out/a")));
  EXPECT_TRUE(gives_same_files(to_csv("out/a", {.separator = ':', .end_of_line = "\r\n", .keep_text = true})));
  EXPECT_TRUE(gives_same_files(to_csv<Row>("out/a", {{"key", &Row::key}})));
  const Stream<double> numbers(loop);
  numbers.sink_to_textfile("numbers", {.end_of_line = "; "});
  emit_encoded(numbers, loop, {1.5, 2});
  EXPECT_EQ(content_of("numbers"), "1.5; 2; ");
}

TEST_F(Encoders, DatasetsHaveTheSameFilesAlsoAtTheirLimits) {
  for (const RollOptions& options :
       {RollOptions{.time_zone = "America/New_York"}, {.max_rows = 1000}, {.max_bytes = 99'000}}) {
    EXPECT_TRUE(gives_same_files(to_csv("out/%F/{key}.gz", rolled_by(&Row::time, options).by(&Row::key))));
    EXPECT_TRUE(gives_same_files(to_jsonl("out/a.zst", rolled(options))));
    EXPECT_TRUE(gives_same_files(to_jsonl("out/a.jsonl", rolled(options))));
  }
}

TEST_F(Encoders, LeaveARowWithoutAFileToTheClient) {
  in.pipe(to_csv("out/%F/{key}.gz", rolled_by(&Row::time).by(&Row::key)));
  std::string rows;
  for (const Row& row : {Row{1, kMarch, std::string(300, 'a')}, {2, kMarch + 24h * 4'000'000}})
    EXPECT_THROW(encoder_after(in).add(&row, rows), Error);
}

TEST_F(Encoders, FunctionsAndRetriesStayInTheClient) {
  std::string description;
  in.pipe(to_csv("out/{key}.csv", rolled_by([](const Row& row) { return row.id; })));
  EXPECT_FALSE(sink_after(in).describe_encoder(description));
  const Stream<Row> other(loop);
  other.pipe(to_jsonl("a.jsonl")).on_error(ErrorPolicy::retry(1));
  EXPECT_FALSE(sink_after(other).describe_encoder(description));
}

TEST_F(Encoders, CompleteTheSampleWithPackedRows) {
  const char* const to = std::getenv("PENSTOCK_WRITE_SAMPLE");
  if (to == nullptr) fs::copy(ROLLED_SAMPLE "_packed", ".", fs::copy_options::recursive);
  write_ids(in, "out/a.csv.gz", rolled());
  const Persistence state = in.persist("state.db", {.every = 1h});
  in.emit({1});
  EXPECT_LT(emit_encoded(in, loop, std::vector(5000, Row{7'777'777})), 1000U);
  if (to != nullptr) {
    state.copy_to(std::string(to) + "/state.db");
    fs::copy("out", std::string(to) + "/out", fs::copy_options::recursive);
    GTEST_SKIP() << "wrote the sample";
  }
  in.close();
  std::string run = "1\n";
  for (int i = 0; i < 5000; ++i) run += "7777777\n";
  EXPECT_TRUE(decompressed_files() == (Files{{"a.csv.gz", run + run}}));
}

}  // namespace
}  // namespace penstock::rolled_tests
