// Tests large states in scenarios that have failed in other systems: evicted windows, long keys, failed snapshots, the
// conversion of an old file, and files that only grow.
#include <sys/resource.h>

#include <compare>
#include <csignal>
#include <map>
#include <random>
#include <tuple>

#include "penstock/key_states.hpp"
#include "runtime/persist/state_summary.hpp"
#include "tests/runtime/persist/steps.hpp"

namespace penstock::persist_tests {

// All values of this key share two hashes.
struct CollidingShelf {
  std::int64_t row = 0;
  std::string label;

  bool operator==(const CollidingShelf&) const = default;
  std::strong_ordering operator<=>(const CollidingShelf&) const = default;
};

}  // namespace penstock::persist_tests

template <>
struct std::hash<penstock::persist_tests::CollidingShelf> {
  std::size_t operator()(const penstock::persist_tests::CollidingShelf& shelf) const {
    return shelf.row % 2 == 0 ? 0 : 1;
  }
};

namespace penstock::persist_tests {
namespace {

using ::testing::HasSubstr;

struct ManyKeys : PersistCase {
  // Returns an event for each of these values in each 10 ms from `begin` to before `end`.
  static std::vector<Event> sweep(std::int64_t begin, std::int64_t end,
                                  const std::vector<std::int64_t>& values = {0, 1, 2, 3, 4}) {
    std::vector<Event> all;
    for (std::int64_t time = begin; time < end; time += 10) {
      for (const std::int64_t value : values) all.push_back({time, value});
    }
    return all;
  }

  static std::vector<std::int64_t> numbers_from(std::int64_t first, std::int64_t count) {
    std::vector<std::int64_t> all;
    while (std::ssize(all) < count) all.push_back(first + std::ssize(all));
    return all;
  }

  // One run of a program whose input may have any order. `add_windows` gets the timed events and returns the results.
  template <class AddWindows>
  struct WindowRun {
    explicit WindowRun(const AddWindows& add_windows, const std::string& path = "state.db")
        : sink(sink_of(in, add_windows)), state(in.persist(path)) {}

    static auto sink_of(const Events& events, const AddWindows& add_windows) {
      return add_windows(events.event_time(time_of, {.any_order = true})).named("windows").sink_to_vector();
    }
    void emit(const std::vector<Event>& events) const {
      for (const Event& event : events) in.emit(event);
    }
    void emit_and_save(const std::vector<Event>& events) const {
      emit(events);
      state.save();
    }
    auto results() const {
      in.close();
      return sink.values();
    }

    const Events in;
    const decltype(sink_of(std::declval<Events>(), std::declval<AddWindows>())) sink;
    const Persistence state;
  };
  template <class AddWindows>
  static WindowRun<AddWindows> run_of(const AddWindows& add_windows, const std::string& path = "state.db") {
    return WindowRun<AddWindows>(add_windows, path);
  }

  // Counts the events of five keys, and keeps only the windows of four times in memory.
  static auto small_counts(const Events& timed) { return timed.tumbling(10ms, {.max_windows = 20}).by(key_of).count(); }

  template <class Results>
  static auto values_in(const Results& results) {
    std::vector<decltype(results.front().value)> values;
    values.reserve(results.size());
    for (const auto& result : results) values.push_back(result.value);
    return values;
  }

  // Each row has the start of a window in milliseconds, its key and its value.
  template <class Key>
  using Counts = std::vector<std::tuple<std::int64_t, Key, std::size_t>>;
  template <class Key>
  static Counts<Key> counts_in(const std::vector<KeyedWindowResult<Key, std::size_t>>& results) {
    Counts<Key> rows;
    for (const auto& each : results) rows.emplace_back(each.start.time_since_epoch() / 1ms, each.key, each.value);
    return rows;
  }

  LoggedProblems log;
};

struct ManyKeysInAFile : ManyKeys {
  // Returns the error of a snapshot during which no file can be written.
  static std::string refusal_on_a_full_disk(const Persistence& state) {
    rlimit before{};
    getrlimit(RLIMIT_FSIZE, &before);
    const auto handler = std::signal(SIGXFSZ, SIG_IGN);
    const absl::Cleanup restore = [&] {
      setrlimit(RLIMIT_FSIZE, &before);
      std::signal(SIGXFSZ, handler);
    };
    const rlimit none{0, before.rlim_max};
    setrlimit(RLIMIT_FSIZE, &none);
    return refusal_of([&] { state.save(); });
  }
};

TEST_F(ManyKeys, KeysWithEqualHashesHaveOneResultEachAfterAnEviction) {
  const auto shelf_of = [](const Event& event) {
    return CollidingShelf{event.value / 3, std::to_string(event.value % 3)};
  };
  const auto counts = [&](const Events& timed) {
    return timed.tumbling(10ms, {.max_windows = 40}).by(shelf_of).count();
  };
  const std::vector<Event> events = sweep(0, 200, numbers_from(0, 12));
  run_of(counts).emit_and_save(events);
  const auto second = run_of(counts);
  second.emit({events.rbegin(), events.rend()});
  second.emit(events);
  Counts<CollidingShelf> expected;
  for (const Event& event : events) expected.emplace_back(event.time, shelf_of(event), 3);
  EXPECT_EQ(counts_in(second.results()), expected);
}

TEST_F(ManyKeys, ADistinctValueCountsOnceAlthoughItsWindowWasEvictedInBetween) {
  const auto distinct = [](const Events& timed) {
    return timed.hopping(20ms, 10ms, {.max_windows = 4}).count_distinct(&Event::value);
  };
  // Each time gets 300 values in all, and shares 200 of them with the next time.
  const auto hundred_from = [](std::int64_t first) {
    std::vector<Event> all;
    for (std::int64_t step = 0; step < 8; ++step) {
      for (const std::int64_t value : numbers_from(first + 100 * step, 100)) all.push_back({10 * step, value});
    }
    return all;
  };
  {
    const auto first = run_of(distinct);
    first.emit(hundred_from(0));
    first.emit_and_save(hundred_from(100));
  }
  const auto second = run_of(distinct);
  for (const std::int64_t first : {100, 200, 0}) second.emit(hundred_from(first));
  EXPECT_EQ(values_in(second.results()), (std::vector<std::size_t>{300, 400, 400, 400, 400, 400, 400, 400, 300}));
}

TEST_F(ManyKeys, EvictedWindowsWithNegativeTimesAndKeysReturnInOrder) {
  // With this limit, the windows of several times leave the memory together.
  const auto counts = [](const Events& timed) {
    return timed.tumbling(10ms, {.max_windows = 200}).by(&Event::value).count();
  };
  const std::vector<Event> events = sweep(-500, 500, {INT64_MIN, -1, 0, 1, INT64_MAX});
  run_of(counts).emit_and_save(events);
  run_of(counts).emit_and_save({events.rbegin(), events.rend()});
  Counts<std::int64_t> expected;
  for (const Event& event : events) expected.emplace_back(event.time, event.value, 2);
  EXPECT_EQ(counts_in(run_of(counts).results()), expected);
}

TEST_F(ManyKeys, KeysWithAVeryLongCommonPrefixStayDistinctAndSortedAfterARestart) {
  // Each key is longer than one piece of a page.
  const std::string prefix(70'000, 'k');
  std::vector<std::string> endings{"\xff", "", std::string(2, '\0'), std::string(1, '\0')};
  for (int number = 50; number > 0; --number) endings.push_back(std::to_string(number));
  std::map<std::string, std::size_t> expected;
  for (const bool is_last : {false, true}) {
    const Stream<std::string> in;
    std::vector<std::pair<std::string, std::size_t>> totals;
    in.by(std::identity()).count().named("counts").sink([&](const auto& total) {
      EXPECT_TRUE(total.key.starts_with(prefix));
      totals.emplace_back(total.key.substr(prefix.size()), total.value);
    });
    const Persistence state = in.persist("state.db");
    for (std::size_t i = 0; i < endings.size(); i += is_last ? 3 : 1) {
      in.emit(prefix + endings[i]);
      ++expected[endings[i]];
    }
    state.save();
    if (!is_last) continue;
    in.close();
    EXPECT_EQ(totals, decltype(totals)(expected.begin(), expected.end()));
  }
}

TEST_F(ManyKeys, RestartsDoNotChangeWhichKeysAFullNodeForgets) {
  // The remembered keys need more than one page.
  const UniqueOptions options{.maxsize = 4500};
  const Stream<std::uint64_t> undisturbed;
  const auto expected = undisturbed.unique(options).sink_to_vector();
  std::vector<std::uint64_t> passed;
  std::mt19937_64 random(1);
  for (const int count : {8000, 2000, 2000}) {
    const Stream<std::uint64_t> in;
    in.unique(options).named("seen").sink([&](std::uint64_t key) { passed.push_back(key); });
    const Persistence state = in.persist("state.db");
    for (int i = 1; i <= count; ++i) {
      const std::uint64_t key = random() % 9000;
      undisturbed.emit(key);
      in.emit(key);
      if (i % 1000 == 0) state.save();
    }
  }
  EXPECT_EQ(passed, expected.values());
}

TEST_F(ManyKeysInAFile, ASavepointHasTheEvictedWindowsThatItsRunHasNeverRead) {
  run_of(&small_counts).emit_and_save(sweep(0, 400));
  {
    const auto second = run_of(&small_counts);
    second.emit(sweep(400, 500));
    second.state.copy_to("savepoint.db");
    second.emit_and_save(sweep(0, 500));
  }
  EXPECT_EQ(values_in(run_of(&small_counts).results()), std::vector<std::size_t>(250, 2));
  std::filesystem::remove("state.db");
  EXPECT_EQ(values_in(run_of(&small_counts, "savepoint.db").results()), std::vector<std::size_t>(250, 1));
}

TEST_F(ManyKeysInAFile, WindowsThatAreEvictedAgainAfterAFailedSnapshotCountOnce) {
  {
    const auto first = run_of(&small_counts);
    first.in.set_error_handler([](const std::exception_ptr& /*error*/) {});
    first.emit_and_save(sweep(0, 400));
    // The first round reads the windows from the file. The second one changes those of the failed snapshot.
    for (const std::int64_t end : {400, 200}) {
      first.emit(sweep(0, end));
      EXPECT_THAT(refusal_on_a_full_disk(first.state), HasSubstr("cannot write a snapshot"));
    }
    first.state.save();
    first.emit_and_save(sweep(200, 400));
  }
  EXPECT_EQ(values_in(run_of(&small_counts).results()), std::vector<std::size_t>(200, 3));
}

TEST_F(ManyKeysInAFile, TheConversionOfFormat1DropsARemovedNodeOnlyIfItIsForgotten) {
  // The sample has only the node 'counts', with a count of 1 for 'a' and 'b'.
  const std::string sample = content_of(PERSIST_SAMPLES "/format_1_keys.db");
  folder.write("state.db", sample);
  const auto without_counts = [](const PersistOptions& options) {
    const Stream<char> in;
    in.unique().named("seen");
    const Persistence state = in.persist("state.db", options);
    in.emit('a');
    state.save();
  };
  EXPECT_THAT(refusal_of([&] { without_counts({}); }), HasSubstr("keyed_process 'counts'"));
  EXPECT_TRUE(content_of("state.db") == sample);
  without_counts({.forget = {"counts"}});
  EXPECT_EQ(detail::summary_of_state_file("state.db").format, 3U);

  const Stream<char> in;
  const auto unseen = in.unique().named("seen").sink_to_vector();
  const auto count_up = [](int& count, char /*key*/) { return ++count; };
  const auto counts = in.keyed_process(std::identity(), 0, count_up).named("counts").sink_to_vector();
  in.persist("state.db");
  for (const char key : {'a', 'b'}) in.emit(key);
  EXPECT_EQ(unseen.values(), std::vector{'b'});
  EXPECT_EQ(counts.values(), (std::vector{1, 1}));
}

TEST_F(ManyKeysInAFile, DailyRunsThatChangeAllEvictedWindowsReuseTheSpaceOfTheFile) {
  const auto text_of = [](const Event& event) {
    return unpackable_text(1000, static_cast<char>('a' + event.value / 5));
  };
  const auto texts = [&](const Events& timed) {
    return timed.tumbling(10ms, {.max_windows = 20}).by(key_of).max(text_of);
  };
  run_of(texts).emit_and_save(sweep(0, 400));
  const std::uintmax_t first_size = std::filesystem::file_size("state.db");
  ASSERT_GT(first_size, 200'000U);
  for (std::int64_t day = 1; day < 10; ++day) {
    run_of(texts).emit_and_save(sweep(0, 400, numbers_from(5 * day, 5)));
    EXPECT_LT(std::filesystem::file_size("state.db"), 3 * first_size) << day;
  }
  EXPECT_TRUE(values_in(run_of(texts).results()) == std::vector<std::string>(200, unpackable_text(1000, 'j')));
}

TEST_F(ManyKeysInAFile, TheFileShrinksIfScatteredKeysAreForgottenOverManySnapshots) {
  constexpr std::int64_t kKeys = 2000;
  // A key is forgotten at its second element. Returns the number of keys that the run has loaded.
  const auto emit_tenths = [](std::int64_t tenths) {
    const Stream<std::int64_t> in;
    const auto fill_or_forget = [](std::string& text, std::int64_t key, auto& context) {
      if (!text.empty()) context.forget();
      text = unpackable_text(2000);
      return key;
    };
    const auto texts = states_of<std::int64_t, std::string>(
        in.keyed_process(std::identity(), std::string(), fill_or_forget).named("texts"));
    const Persistence state = in.persist("state.db");
    const std::size_t loaded = texts.keys().size();
    for (std::int64_t tenth = 0; tenth < tenths; ++tenth) {
      for (std::int64_t key = tenth; key < kKeys; key += 10) in.emit(key);
      state.save();
    }
    return loaded;
  };
  emit_tenths(10);
  const std::uintmax_t full_size = std::filesystem::file_size("state.db");
  ASSERT_GT(full_size, 4'000'000U);
  EXPECT_EQ(emit_tenths(9), 2000U);
  EXPECT_LT(std::filesystem::file_size("state.db"), full_size / 2);
  EXPECT_EQ(emit_tenths(0), 200U);
}

}  // namespace
}  // namespace penstock::persist_tests
