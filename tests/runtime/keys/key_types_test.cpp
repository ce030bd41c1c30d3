// Crosses the nodes that take a key, a projection or a state with the types that functions return. A plain loop gives the answers.
#include <algorithm>
#include <regex>
#include <set>

#include "absl/strings/string_view.h"
#include "penstock/key_states.hpp"
#include "tests/runtime/keys/rows.hpp"

namespace penstock::key_tests {
namespace {

using Ids = std::vector<int>;
using Counts = std::map<std::string, std::size_t>;

template <class Key>
struct WithKey : ::testing::Test {
  WithKey() {
    for (int id = 0; id < kRows; ++id) {
      ids[text_at(id)].push_back(id);
      ++counts[text_at(id)];
    }
  }

  static std::string text_at(int id) { return shown(Key()(row(id))); }
  Stream<Row> timed() const { return source.event_time(&Row::time); }
  static auto note_in(Counts& found) {
    return [&found](const auto& result) { found[shown(result.key)] += result.value; };
  }
  static auto note_last_in(Counts& found) {
    return [&found](const auto& pair) { found[shown(pair.first)] = pair.second; };
  }
  Ids firsts() const {
    Ids all;
    for (const auto& [text, each] : ids) all.push_back(each.front());
    std::ranges::sort(all);
    return all;
  }

  static constexpr Key kKey{};
  VirtualLoop loop;
  Stream<Row> source{loop};
  std::map<std::string, Ids> ids;
  Counts counts;
};

template <class Key>
struct EachNode : WithKey<Key> {};
using CommonKeys = ::testing::Types<View, Pointer, Tied, Nested>;
TYPED_TEST_SUITE(EachNode, CommonKeys);

TYPED_TEST(EachNode, CountsInWindows) {
  std::array<Counts, 3> found;
  this->timed().hopping(20s, 10s).by(this->kKey).count().sink(this->note_in(found[0]));
  this->timed().session(7s).by(this->kKey).count().sink(this->note_in(found[1]));
  this->source.window(kRows).by(this->kKey).count().sink(this->note_last_in(found[2]));
  emit_rows(this->source);
  for (auto& [text, count] : found[0]) count /= 2;
  for (const Counts& each : found) EXPECT_EQ(each, this->counts);
}

TYPED_TEST(EachNode, KeepsAStateForEachKey) {
  std::array<Counts, 3> found;
  const auto step = [](std::size_t& count, const Row& /*row*/, auto& context) {
    return std::pair(shown(context.key()), ++count);
  };
  const auto add = [](std::size_t& count, const Row& /*row*/, auto& context) {
    if (count++ == 0) context.wake_at(EventTime(1h));
  };
  const auto report = [](std::size_t& count, auto& context) { context.emit({shown(context.key()), count}); };
  this->source
      .keyed_accumulate(
          this->kKey, [](std::size_t count, const Row&) { return count + 1; }, std::size_t{0})
      .sink(this->note_last_in(found[0]));
  this->source.keyed_process(this->kKey, std::size_t{0}, step).sink(this->note_last_in(found[1]));
  this->timed()
      .template keyed_process<std::pair<std::string, std::size_t>>(this->kKey, std::size_t{0}, add, report)
      .sink(this->note_last_in(found[2]));
  emit_rows(this->source);
  for (const Counts& each : found) EXPECT_EQ(each, this->counts);
}

TYPED_TEST(EachNode, MakesBatches) {
  std::array<Ids, 2> distinct;
  std::map<std::string, Ids> batches;
  const auto note = [](Ids& found) {
    return std::function([&found](const std::vector<Row>& batch) {
      for (const Row& each : batch) found.push_back(each.id);
    });
  };
  this->source.partition_unique(kRows, this->kKey).sink(note(distinct[0]));
  this->source.timed_window_unique(1h, this->kKey).sink(note(distinct[1]));
  this->source.partition(4, this->kKey).sink([&](const std::vector<Row>& batch) {
    note(batches[this->text_at(batch.front().id)])(batch);
  });
  emit_rows(this->source);
  for (const Ids& each : distinct) EXPECT_EQ(each, this->firsts());
  EXPECT_EQ(batches, this->ids);
}

TYPED_TEST(EachNode, Joins) {
  const Stream<Row> table{this->loop};
  const auto timed_table = table.event_time(&Row::time);
  std::array<Ids, 2> partners;
  std::size_t pairs = 0;
  const auto note = [](Ids& found) {
    return std::function([&found](const std::pair<Row, std::optional<Row>>& pair) {
      found.push_back(pair.second ? pair.second->id : -1);
    });
  };
  this->source.look_up(table).by(this->kKey, this->kKey).sink(note(partners[0]));
  this->timed().as_of(timed_table, 1h).by(this->kKey, this->kKey).sink(note(partners[1]));
  this->timed().interval_join(timed_table, -1h, 1h).by(this->kKey, this->kKey).sink([&](const auto&) { ++pairs; });
  emit_rows(table);
  emit_rows(this->source);
  std::size_t expected_pairs = 0;
  for (int id = 0; id < kRows; ++id) {
    const Ids& same = this->ids[this->text_at(id)];
    EXPECT_EQ(partners[0].at(static_cast<std::size_t>(id)), same.back());
    EXPECT_EQ(partners[1].at(static_cast<std::size_t>(id)), id);
    expected_pairs += same.size();
  }
  EXPECT_EQ(pairs, expected_pairs);
}

template <class Key>
struct EachType : WithKey<Key> {};
using AllKeys = ::testing::Types<View, Pointer, Tied, Nested, Wrapped, Letters, Bit>;
TYPED_TEST_SUITE(EachType, AllKeys);

TYPED_TEST(EachType, IsAKeyAndAProjection) {
  Counts found;
  Ids firsts;
  std::vector<std::string> figures;
  this->source.exchange(this->kKey).map(std::identity()).by(this->kKey).count().sink(this->note_in(found));
  this->source.unique(this->kKey).sink([&](const Row& each) { firsts.push_back(each.id); });
  this->source.total()
      .aggregate_all(of_window.min(this->kKey), of_window.first(this->kKey), of_window.count_distinct(this->kKey),
                     of_window.max_by(this->kKey))
      .sink([&](const auto& all) {
        const auto& [least, first, distinct, best] = all;
        figures.insert(figures.end(), {shown(least), shown(first), shown(distinct), this->text_at(best.id)});
      });
  std::string largest;
  this->source.window(kRows).max(this->kKey).sink([&](const auto& value) { largest = shown(value); });
  emit_rows(this->source);
  EXPECT_EQ(found, this->counts);
  EXPECT_EQ(firsts, this->firsts());
  // The texts have the order of the values, except that "x|" follows "xy|".
  const auto by_value = [](const auto& a, const auto& b) {
    const auto sortable = [](std::string text) {
      std::ranges::replace(text, '|', ' ');
      return text;
    };
    return sortable(a.first) < sortable(b.first);
  };
  const std::string most = std::ranges::max_element(this->counts, by_value)->first;
  EXPECT_EQ(figures, (std::vector{std::ranges::min_element(this->counts, by_value)->first, this->text_at(0),
                                  shown(this->counts.size()), most}));
  EXPECT_EQ(largest, most);
}

struct Views : WithKey<View> {
  static std::vector<std::string> all_texts() {
    std::vector<std::string> texts;
    texts.reserve(kRows);
    for (int id = 0; id < kRows; ++id) texts.push_back(text_at(id));
    return texts;
  }
};

TEST_F(Views, OfOtherLibrariesAreKeysToo) {
  const std::regex word("^(\\w{18})");
  const auto group = [&word](const Row& each) {
    std::smatch match;
    std::regex_search(each.name, match, word);
    return match[1];
  };
  std::array<Counts, 2> found;
  source.by(group).count().sink(note_in(found[0]));
  source.by([](const Row& each) { return absl::string_view(each.name).substr(0, 18); }).count().sink(note_in(found[1]));
  emit_rows(source);
  for (const Counts& each : found) EXPECT_EQ(each, counts);
}

TEST_F(Views, StayValidInTheNodesThatStoreThem) {
  const auto views = source.map(View());
  const auto parts = views.map([](std::string_view view) { return view.substr(0); });
  const auto texts_of = [](const Stream<std::string_view>& stream) {
    return stream.map([](std::string_view view) { return std::string(view); }).sink_to_vector();
  };
  const auto kept = views.sink_to_vector();
  const auto blocking = source.map_blocking(View()).sink_to_vector();
  const auto awaited =
      source.map_async([](const Row& each) -> asio::awaitable<std::string_view> { co_return View()(each); })
          .sink_to_vector();
  const std::array copies{texts_of(parts.partition(7).flatten()), texts_of(views.buffer(9).delay(1s)),
                          texts_of(views.total().collect().flatten())};
  const auto tied =
      source.map(Tied()).partition(2).map([](const auto& two) { return shown(two.front()); }).sink_to_vector();
  emit_rows(source);
  const std::vector<std::string> expected = all_texts();
  EXPECT_TRUE(std::ranges::equal(kept.values(), expected));
  EXPECT_TRUE(std::ranges::equal(blocking.values(), expected));
  EXPECT_TRUE(std::ranges::equal(awaited.values(), expected));
  for (const auto& each : copies) EXPECT_EQ(each.values(), expected);
  EXPECT_EQ(tied.values().back(), shown(Tied()(row(kRows - 2))));
}

TEST_F(Views, KeepNeitherInputsAliveInATotalNorTokensInAVector) {
  source.map(View()).buffer(8).by(std::identity()).count().sink([](const auto&) {});
  const Stream<Row> other;
  const auto views = other.map(View()).sink_to_vector();
  const Row first = row(0);
  source.emit(first);
  source.drain();
  EXPECT_EQ(first.bits.use_count(), 1);
  bool is_released = false;
  other.emit(first, Token([&is_released] { is_released = true; }));
  EXPECT_TRUE(is_released);
  EXPECT_EQ(views.values().at(0), text_at(0));
  source.close();
}

TEST_F(Views, OfMoveOnlyElementsAndInResultsOfKeyedProcessStayValid) {
  using Boxed = std::unique_ptr<Row>;
  const auto boxed = source.map([](const Row& each) { return std::make_unique<Row>(each); })
                         .map([](const Boxed& each) { return View()(*each); })
                         .sink_to_vector();
  const auto processed =
      source.keyed_process(View(), 0, [](int& /*state*/, const Row& each) { return View()(each); }).sink_to_vector();
  const auto timed_views =
      timed()
          .keyed_process<std::string_view>(
              View(), 0, [](int& /*state*/, const Row& each, auto& context) { context.emit(View()(each)); },
              [](int& /*state*/, auto& /*context*/) {})
          .sink_to_vector();
  emit_rows(source);
  for (const auto& each : {boxed, processed, timed_views}) EXPECT_TRUE(std::ranges::equal(each.values(), all_texts()));
}

TEST_F(Views, InAScoreAreComparedByTheirLetters) {
  const auto code = [](const Row& each) { return std::tie(each.code, each.id); };
  const auto ends = source.total().aggregate_all(of_window.min_by(code), of_window.max_by(code)).sink_to_vector();
  emit_rows(source);
  EXPECT_EQ(std::get<0>(ends.values().at(0)).id, 0);
  EXPECT_EQ(std::get<1>(ends.values().at(0)).id, kRows - 1);
}

struct LargestView {
  static std::string_view of(const Row& each) { return View()(each); }
  static std::string_view combine(std::string_view older, std::string_view newer) { return std::max(older, newer); }
  static std::string_view result(std::string_view largest) { return largest; }
};

TEST_F(Views, MayBeStatesAndPartialResults) {
  std::array<std::string, 7> found;
  const auto note = [&found](std::size_t index) {
    return std::function([&found, index](const std::string& text) { found.at(index) = text; });
  };
  const auto larger = [](std::string_view state, const Row& each) { return std::max(state, View()(each)); };
  const auto raise = [larger](std::string_view& state, const Row& each) { return state = larger(state, each); };
  const auto same_key = [](const Row& /*row*/) { return 0; };
  source.accumulate(larger, std::string_view()).sink(note(0));
  source.map(View()).accumulate([](auto state, auto view) { return std::max(state, view); }).sink(note(1));
  source.keyed_accumulate(same_key, larger, std::string_view()).pluck<1>().sink(note(2));
  source.keyed_process(same_key, std::string_view(), raise).sink(note(3));
  source.total().aggregate(LargestView()).sink(note(4));
  source.window(kRows).aggregate(LargestView()).sink(note(5));
  timed()
      .keyed_process<std::string>(
          same_key, std::string_view(),
          [raise](std::string_view& state, const Row& each, auto& context) {
            context.emit(std::string(raise(state, each)));
          },
          [](std::string_view& /*state*/, auto& /*context*/) {})
      .sink(note(6));
  Counts frequencies;
  source.map(View()).frequencies().sink([&](const auto& all) { frequencies = {all.begin(), all.end()}; });
  emit_rows(source);
  for (const std::string& each : found) EXPECT_EQ(each, counts.rbegin()->first);
  EXPECT_EQ(frequencies, counts);
}

TEST_F(Views, OfLiteralsKeepTheTypesThatReleasedProgramsName) {
  const auto view = [](const Row& each) { return std::string_view(each.id < 20 ? "small" : "large"); };
  const auto pointer = [](const Row& each) { return each.id < 20 ? "small" : nullptr; };
  std::array<std::map<std::string_view, std::size_t>, 5> found;
  const Stream<KeyedTotal<std::string_view, std::size_t>> totals = source.by(view).count();
  totals.sink([&](const auto& total) { found[0][total.key] = total.value; });
  source.by(view).count().sink([&](const auto& total) { found[1][total.key] = total.value; });
  timed().tumbling(1h).by(view).count().sink(
      [&](const KeyedWindowResult<std::string_view, std::size_t>& window) { found[2][window.key] = window.value; });
  source.by([](const Row& each) { return each.id < 20 ? "small" : "large"; }).count().sink([&](const auto& total) {
    found[4][total.key] = total.value;
  });
  const auto running = source.keyed_accumulate(
      pointer, [](std::size_t n, const Row&) { return n + 1; }, std::size_t{0});
  running.sink([&](const std::pair<const char*, std::size_t>& pair) {
    found[3][pair.first != nullptr ? pair.first : "large"] = pair.second;
  });
  emit_rows(source);
  for (const auto& each : found) EXPECT_EQ(each, (decltype(found)::value_type{{"large", 40}, {"small", 20}}));
  EXPECT_EQ((states_of<const char*, std::size_t>(running).get("small")), 20U);
  EXPECT_EQ((states_of<std::string, std::size_t>(running).get("small")), 20U);
}

TEST_F(Views, AKeyMustNotPointIntoItsElement) {
  source.unique([](const Row& each) { return &each.name; });
  EXPECT_THROW(source.emit(row(0)), Error);
}

}  // namespace
}  // namespace penstock::key_tests
