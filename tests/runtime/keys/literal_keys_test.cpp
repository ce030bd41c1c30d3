// Keys, projections and states that are literals, or structs with views.
#include <cstdio>
#include <set>

#include "tests/runtime/keys/rows.hpp"

namespace penstock::key_tests {
namespace {

struct Grade {
  std::string_view text;
  bool is_late;
  auto operator<=>(const Grade&) const = default;
};

struct Labelled {
  const char* text;
};

Grade grade_of(const Row& each) { return {each.name, each.id >= 30}; }

// clang refuses to pass a class to printf().
#ifndef __clang__
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat"
TEST(LiteralKeys, PrintfPrintsAKeyThatIsAPointerOrSaysThatItIsTooLong) {
  const Stream<std::string> words;
  std::set<std::string> lines;
  words.by([](const std::string& word) { return word.empty() ? "none" : word.c_str(); })
      .count()
      .sink([&](const auto& total) {
        std::array<char, 200> line{};
        std::snprintf(line.data(), line.size(), "%s %zu", total.key, total.value);
        lines.insert(line.data());
      });
  for (const std::size_t size : {0, 0, 127, 128}) words.emit(std::string(size, 'x'));
  words.close();
  EXPECT_EQ(lines, (std::set<std::string>{"none 2", std::string(127, 'x') + " 1",
                                          std::string(82, 'x') + "... (too long for printf(): pass key.c_str()) 1"}));
}
#pragma GCC diagnostic pop
#endif

TEST(LiteralKeys, AStructKeyKeepsItsLiterals) {
  static constexpr std::string_view kEven = "even";
  const Stream<int> numbers;
  const auto totals = numbers.by([](int n) {
                               return Grade{n % 2 == 0 ? kEven : "odd", false};
                             })
                          .count()
                          .sink_to_vector();
  for (const int n : {2, 3, 4}) numbers.emit(n);
  numbers.close();
  ASSERT_EQ(totals.values().size(), 2U);
  EXPECT_EQ(totals.values()[0].key.text.data(), kEven.data());
  EXPECT_EQ(totals.values()[0].value, 2U);
}

TEST(LiteralKeys, TheViewsInAStructKeyOutliveTheirElement) {
  const Stream<Row> source;
  const auto totals = source.by(grade_of).count().sink_to_vector();
  const auto firsts =
      source.unique([](const Row& each) { return std::pair(grade_of(each), View()(each)); }).sink_to_vector();
  const auto distinct = source.total().count_distinct(grade_of).sink_to_vector();
  const auto label = source.total().first([](const Row& each) { return Labelled{each.name.c_str()}; }).sink_to_vector();
  emit_rows(source);
  ASSERT_EQ(totals.values().size(), 6U);
  EXPECT_EQ(totals.values()[0].key.text, row(0).name);
  EXPECT_EQ(totals.values()[0].value, 10U);
  EXPECT_EQ(firsts.values().size(), 6U);
  EXPECT_EQ(distinct.values().at(0), 6U);
  EXPECT_EQ(label.values().at(0).text, row(0).name);
}

struct Word {
  const char* begin;
  const char* end;
};

TEST(LiteralKeys, TwoPointersIntoOneTextKeepTheirDistance) {
  const auto start_of = [](const Row& each) { return Word{each.name.c_str(), each.name.c_str() + 3}; };
  const Stream<Row> source;
  const auto words = source.total().first(start_of).sink_to_vector();
  emit_rows(source);
  const Word word = words.values().at(0);
  EXPECT_EQ(std::string(word.begin, word.end), row(0).name.substr(0, 3));
}

TEST(LiteralKeys, TheViewsInAStateOutliveTheirElement) {
  using ViewCounts = std::map<std::string_view, int>;
  const Stream<Row> source;
  ViewCounts counts;
  Grade best{};
  source.accumulate([](ViewCounts& all, const Row& each) { ++all[each.name]; }, ViewCounts())
      .sink([&](const ViewCounts& all) { counts = all; });
  source
      .keyed_accumulate(
          &Row::colour, [](const Grade& old, const Row& each) { return std::max(old, grade_of(each)); }, Grade{})
      .sink([&](const auto& entry) { best = std::max(best, entry.second); });
  emit_rows(source);
  EXPECT_EQ(counts.size(), 3U);
  EXPECT_EQ(counts[row(1).name], 20);
  EXPECT_EQ(best.text, row(2).name);
}

}  // namespace
}  // namespace penstock::key_tests
