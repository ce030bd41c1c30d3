// Tests the snapshots of windows that store elements or values, which save only their new items.
#include <fstream>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "penstock/codec.hpp"
#include "penstock/totals.hpp"
#include "runtime/persist/state_summary.hpp"
#include "tests/runtime/persist/sharded_job.hpp"

namespace penstock::growing_tests {

// It has only a <, so count_distinct() cannot hash it. Its encoding can be made to fail.
class Badge {
 public:
  Badge() = default;
  explicit Badge(std::int64_t its_number) : number(its_number) {}
  bool operator<(const Badge& other) const { return number < other.number; }

  static inline int encodings_until_failure = 0;
  std::int64_t number = 0;
};

}  // namespace penstock::growing_tests

template <>
struct penstock::Codec<penstock::growing_tests::Badge> {
  using Badge = growing_tests::Badge;
  static void encode(const Badge& badge, std::string& out) {
    if (Badge::encodings_until_failure > 0 && --Badge::encodings_until_failure == 0) throw Error("no encoding");
    penstock::encode(badge.number, out);
  }
  static bool decode(Decoder& in, Badge& badge) { return in.read(badge.number); }
  static std::string signature() { return "badge"; }
};

namespace penstock::growing_tests {
namespace {

using namespace persist_tests;

std::optional<std::int64_t> unless_third(const Parcel& parcel) {
  return parcel.value % 3 != 0 ? std::optional(parcel.value) : std::nullopt;
}
Badge badge_of(const Parcel& parcel) { return Badge(parcel.value); }

// The order of the elements does not matter to these aggregates, so hopping windows use slices.
template <class Windows>
auto stored_values(const Windows& windows) {
  return windows.by(&Parcel::key)
      .aggregate_all(of_window.count(), of_window.quantile(0.3, unless_third), of_window.count_distinct(&Parcel::value),
                     of_window.count_distinct(badge_of));
}
template <class Windows>
auto stored_elements(const Windows& windows) {
  return windows.by(&Parcel::key)
      .aggregate_all(of_window.first(&Parcel::value), of_window.collect(), of_window.quantile(0.5, &Parcel::value));
}

// Returns a parcel whose value depends on all of the result.
template <class Results>
Parcels digested(const Results& results) {
  return results.named("windows").map([](const auto& result) {
    std::string bytes;
    encode(result, bytes);
    return Parcel{{}, result.key, static_cast<std::int64_t>(detail::stable_hash(bytes) >> 1U)};
  });
}

enum class Layout : std::uint8_t { kTumbling, kEarly, kSlices, kEarlySlices, kHopping, kSessions, kTotals, kEvicted };
constexpr int kLayouts = 8;

// `size` is that of the windows, and the most by which an element is out of order.
Parcels stored_in(Layout layout, const Parcels& in, Duration size) {
  const Parcels timed = in.event_time(&Parcel::time, {.max_delay = size, .any_order = layout == Layout::kEvicted});
  const EventWindowOptions early{.allowed_lateness = size, .early_every = size / 10};
  switch (layout) {
    case Layout::kTumbling:
      return digested(stored_elements(timed.tumbling(size)));
    case Layout::kEarly:
      return digested(stored_elements(timed.tumbling(size, early)));
    case Layout::kSlices:
      return digested(stored_values(timed.hopping(size, size / 2)));
    case Layout::kEarlySlices:
      return digested(stored_values(timed.hopping(size, size / 2, early)));
    case Layout::kHopping:
      return digested(stored_elements(timed.hopping(size, size / 2)));
    case Layout::kSessions:
      return digested(stored_elements(timed.session(size / 40)));
    case Layout::kTotals:
      return digested(stored_values(in));
    default:
      return digested(stored_elements(timed.tumbling(size, {.max_windows = 4})));
  }
}

struct GrowingWindows : PersistCase {
  using Lines = std::vector<std::string>;

  // One run of a program, which adds its results to `lines`.
  struct Program {
    Program(Layout layout, Lines& lines, const std::string& path, Duration size = 200ms) {
      stored_in(layout, in, size).sink([&lines](const Parcel& result) { lines.push_back(text_of_parcel(result)); });
      if (!path.empty()) state.emplace(in.persist(path, {.every = 1h}));
    }
    VirtualLoop loop;
    Parcels in{loop};
    std::optional<Persistence> state;
  };

  static std::vector<Parcel> parcels(std::uint64_t seed, std::int64_t count) {
    std::mt19937_64 random(seed);
    const auto below = [&](std::uint64_t limit) { return static_cast<std::int64_t>(random() % limit); };
    std::vector<Parcel> all;
    for (std::int64_t i = 0; i < count; ++i) {
      const std::int64_t time = 1000 + i - below(190);
      const std::int64_t key = below(2);
      all.push_back(parcel_at(time, key, below(400)));
    }
    return all;
  }

  static Lines undisturbed(Layout layout, const std::vector<Parcel>& all) {
    Lines lines;
    const Program run(layout == Layout::kEvicted ? Layout::kTumbling : layout, lines, "");
    for (const Parcel& parcel : all) run.in.emit(parcel);
    run.in.close();
    return lines;
  }

  // Returns the number of bytes that this process has written.
  static std::int64_t written_bytes() {
    std::ifstream file("/proc/self/io");
    std::int64_t bytes = 0;
    for (std::string word; file >> word;) {
      if (word == "wchar:") file >> bytes;
    }
    return bytes;
  }

  // Returns the bytes of 40 snapshots, between each of which `time_of` gives 500 new values their times.
  static std::int64_t cost_of(const Parcels& in, const Persistence& state, std::int64_t (*time_of)(std::int64_t)) {
    std::mt19937_64 random(1);
    const std::int64_t before = written_bytes();
    for (std::int64_t i = 0; i < 20'000; ++i) {
      in.emit(parcel_at(time_of(i), 0, static_cast<std::int64_t>(random())));
      if (i % 500 == 499) state.save();
    }
    return written_bytes() - before;
  }

  LoggedProblems log;
};

TEST_F(GrowingWindows, HaveTheSameResultsAfterSnapshotsThatSucceedOrFailAndAfterRestarts) {
  for (std::uint64_t seed = 0; seed < from_environment("PENSTOCK_SEEDS", 2 * kLayouts); ++seed) {
    SCOPED_TRACE(seed);
    const InFolder own;
    const auto layout = static_cast<Layout>(seed % kLayouts);
    const std::vector<Parcel> all = parcels(seed, 700);
    std::mt19937_64 random(seed);
    Lines lines;
    std::optional<Program> run(std::in_place, layout, lines, "state.db");
    for (const Parcel& parcel : all) {
      run->in.emit(parcel);
      if (random() % (seed / kLayouts % 2 == 0 ? 6 : 25) != 0) continue;
      if (random() % 4 == 0) {
        Badge::encodings_until_failure = static_cast<int>(1 + random() % 10);
        refusal_of([&] { run->state->save(); });
        Badge::encodings_until_failure = 0;
        refusal_of([&] { run->in.drain(); });  // The graph keeps the error until then.
        continue;
      }
      run->state->save();
      if (random() % 4 == 0) run.emplace(layout, lines, "state.db");
    }
    run->in.close();
    EXPECT_EQ(lines, undisturbed(layout, all)) << log.text;
  }
}

TEST_F(GrowingWindows, CostAtMostThreeTimesAsMuchAsKeys) {
  const auto forwards = [](std::int64_t i) { return i; };
  const Parcels keys;
  keys.event_time(&Parcel::time).tumbling(24h).by(&Parcel::value).count().named("keys");
  const std::int64_t limit = 3 * cost_of(keys, keys.persist("keys.db"), forwards);
  Lines lines;
  for (int layout = 0; layout < kLayouts; ++layout) {
    const Program run(static_cast<Layout>(layout), lines, std::to_string(layout) + ".db", 24h);
    EXPECT_LE(cost_of(run.in, *run.state, forwards), limit) << layout;
  }
  // Each second element begins a session before the large one, and the next element merges them. The gap is 1 s.
  const Parcels in;
  stored_elements(in.event_time(&Parcel::time, {.max_delay = 24h}).session(1s)).named("windows");
  const auto backwards = [](std::int64_t i) { return 20'000'000 - i / 2 * 1500 + i % 2 * 750; };
  EXPECT_LE(cost_of(in, in.persist("backwards.db"), backwards), limit);
}

TEST_F(GrowingWindows, LeaveNoEntriesWhenTheyClose) {
  for (const Layout layout : {Layout::kSlices, Layout::kSessions}) {
    const InFolder own;
    Lines lines;
    std::optional<Program> run(std::in_place, layout, lines, "state.db");
    for (const Parcel& parcel : parcels(1, 400)) {
      run->in.emit(parcel);
      if (parcel.value % 20 == 0) run->state->save();
    }
    run->in.emit(parcel_at(100'000, 0));
    run->state->save();
    run.reset();
    // The last element is in one session, or in two windows and a slice.
    EXPECT_EQ(detail::summary_of_state_file("state.db").nodes.back().keys, layout == Layout::kSessions ? 1U : 3U);
  }
}

// The release 0.3.0 has written each window as one entry.
TEST_F(GrowingWindows, ContinueFromTheSamplesWithOneEntryAndWithSeveral) {
  const std::vector<Parcel> all = parcels(7, 500);
  const auto build = [](const Parcels& in, Lines& lines) {
    const Parcels timed = in.event_time(&Parcel::time, {.max_delay = 1h});
    const auto note = [&lines](const auto& result) { encode(result, lines.emplace_back()); };
    stored_values(timed.hopping(400ms, 200ms)).named("slices").sink(note);
    stored_elements(timed.session(8ms)).named("sessions").sink(note);
    stored_values(in).named("totals").sink(note);
  };
  // Emits a part of the input with a snapshot after each 50 elements, and returns the results if it reaches the end.
  const auto results_of = [&](const char* path, std::size_t from, std::size_t to) {
    Lines lines;
    const Parcels in;
    build(in, lines);
    const Persistence state = in.persist(path);
    for (std::size_t i = from; i < to; ++i) {
      in.emit(all[i]);
      if (i % 50 == 49) state.save();
    }
    if (to == all.size()) in.close();
    return lines;
  };
  if (const char* const to = std::getenv("PENSTOCK_WRITE_SAMPLE")) {
    results_of(to, 0, 300);
    GTEST_SKIP() << "wrote the sample";
  }
  const Lines expected = results_of("whole.db", 0, 500);
  for (const char* const name : {"format_3_whole_lists.db", "format_3_divided_lists.db"}) {
    std::filesystem::copy_file(std::string(PERSIST_SAMPLES "/") + name, name);
    results_of(name, 300, 400);
    EXPECT_EQ(results_of(name, 400, 500), expected) << name;
  }
}

TEST_F(GrowingWindows, AreUpgradedWithAllTheirEntries) {
  using Elements = KeyedTotal<std::int64_t, std::tuple<std::int64_t, std::vector<Parcel>, double>>;
  std::vector<Parcel> found;
  const auto run = [&](const char* name, std::int64_t count, const PersistOptions& options) {
    const Parcels in;
    stored_elements(in).named(name).sink([&](const Elements& total) { found = std::get<1>(total.value); });
    const Persistence state = in.persist("state.db", options);
    for (std::int64_t i = 0; i < count; ++i) {
      in.emit(parcel_at(i, i % 2, i));
      if (i % 10 == 9) state.save();
    }
    in.close();
  };
  run("old", 40, {});
  const auto same_key = upgrade<std::int64_t>("old", "merged", [](std::int64_t) { return std::int64_t{0}; });
  EXPECT_THAT(refusal_of([&] { run("merged", 0, {.upgrades = {same_key}}); }), ::testing::HasSubstr("the same key"));
  run("new", 20, {.upgrades = {upgrade<Parcel>("old", "new", [](Parcel old) { return old.value += 100, old; })}});
  run("new", 0, {});
  ASSERT_EQ(found.size(), 30U);
  for (std::size_t i = 0; i < found.size(); ++i)
    EXPECT_EQ(found[i].value, static_cast<std::int64_t>(i < 20 ? 101 + 2 * i : 2 * i - 39));
}

// The exchange sends partial results, as a worker does.
TEST_F(GrowingWindows, FollowTheirKeysToAnotherNumberOfShards) {
  ParcelInput input{.is_finite = false};
  const auto add = [&input](std::int64_t count) {
    for (auto i = std::ssize(input.entries); count-- > 0; ++i)
      input.entries.push_back({static_cast<std::size_t>(i % 6), parcel_at(i, i % 5, i * i % 701)});
  };
  const auto program = [&input](ShardCopy& copy) {
    copy.write(digested(stored_values(exchanged_parcels(timed_parcels(copy.read(input))).hopping(1h, 30min))));
  };
  ShardedJob job(2, program);
  for (const std::size_t shards : {3U, 2U}) {
    add(900);
    job.start_all();
    job.advance(1s);
    job.server.reshard("", {"job", shards});
    for (int round = 0; !job.replace_shards(); ++round) {
      ASSERT_LT(round, 200) << job.server.judge(shards).delay;
      job.advance(25ms);
    }
  }
  input.is_finite = true;
  job.start_all();
  ASSERT_TRUE(job.advance(20s)) << log.text;
  const std::vector<std::string> rows = job.rows();
  const Parcels in;
  Lines expected;
  digested(stored_values(timed_parcels(in).hopping(1h, 30min))).sink([&](const Parcel& result) {
    expected.push_back(text_of_parcel(result));
  });
  for (const ParcelInput::Entry& entry : input.entries) in.emit(entry.parcel);
  in.close();
  std::ranges::sort(expected);
  EXPECT_EQ(rows, expected);
}

}  // namespace
}  // namespace penstock::growing_tests
