// Runs programs with exchanges in several shards, which are killed and frozen while their server fails. Their rows must be those of
// one undisturbed shard. PENSTOCK_SHARD_SEEDS sets the number of seeds, and PENSTOCK_CRASH_FIRST the first one.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <iostream>
#include <iterator>
#include <random>

#include "tests/runtime/persist/sharded_job.hpp"
#include "tests/support/progress.hpp"

namespace penstock::persist_tests {
namespace {

using ParcelInputs = std::array<ParcelInput, 2>;

// The disorder is within max_delay. Some shards get no partition.
ParcelInput random_parcels(std::mt19937_64& random) {
  const std::size_t partitions = 1 + random() % 7;
  const auto below = [&random](std::uint64_t limit) { return static_cast<std::int64_t>(random() % limit); };
  ParcelInput input;
  for (std::int64_t i = 0; i < 120; ++i) {
    const std::int64_t time = 1000 + 5 * i - below(20);
    const std::int64_t key = below(7);
    input.entries.push_back({random() % partitions, parcel_at(time, key, below(1000))});
  }
  return input;
}

Parcel with_other_key(const Parcel& parcel) { return {parcel.time, parcel.value % 3, parcel.value}; }
Parcel only_key_of(const Parcel& parcel) { return {{}, parcel.key, 0}; }
Parcel parcel_of_sum(const std::int64_t& sum) { return {{}, 0, sum}; }
Parcels queued_parcels(const Parcels& in) { return in.buffer(4).rate_limit(1500us); }

struct ShardProgram {
  const char* name;
  Parcels (*build)(const Parcels& in, ShardCopy& copy, const ParcelInput& other);
};

// clang-format off
#define PROGRAM(name) ShardProgram{name, [](const Parcels& in, [[maybe_unused]] ShardCopy& copy, [[maybe_unused]] const ParcelInput& other) -> Parcels
constexpr std::array kShardPrograms = {
  PROGRAM("elements") { return queued_parcels(exchanged_parcels(in)); }},
  PROGRAM("folded windows") { return sums_by_key(exchanged_parcels(timed_parcels(in)).tumbling(40ms)); }},
  PROGRAM("windows") { return sums_by_key(queued_parcels(exchanged_parcels(timed_parcels(in))).tumbling(40ms)); }},
  PROGRAM("hopping") { return sums_by_key(exchanged_parcels(queued_parcels(timed_parcels(in))).hopping(50ms, 20ms)); }},
  PROGRAM("sessions") { return sums_by_key(exchanged_parcels(timed_parcels(in)).session(30ms)); }},
  PROGRAM("any order") {
    return sums_by_key(exchanged_parcels(in.event_time(&Parcel::time, {.any_order = true})).tumbling(40ms)); }},
  PROGRAM("evicted windows") {
    return sums_by_key(exchanged_parcels(in.event_time(&Parcel::time, {.any_order = true})).tumbling(40ms, {.max_windows = 9})); }},
  PROGRAM("evicted hopping windows") {
    const Parcels timed = in.event_time([](const Parcel& parcel) { return EventTime(1ms * parcel.value); }, {.any_order = true});
    return sums_by_key(exchanged_parcels(timed).hopping(200ms, 100ms, {.max_windows = 30})); }},
  PROGRAM("totals") { return exchanged_parcels(in).by(&Parcel::key).sum(&Parcel::value).named("totals").map(parcel_of_total); }},
  PROGRAM("views and missing values") {
    const auto key = [](const Parcel& parcel) { return std::tuple<const std::int64_t&, std::string_view>(parcel.key, "all"); };
    const auto tip = [](const Parcel& parcel) { return parcel.key * parcel.value % 2 != 0 ? std::optional(parcel.value) : std::nullopt; };
    return in.exchange(key).named("by_key").by(key).min(tip).named("least").map([](const auto& total) {
      return Parcel{{}, std::get<0>(total.key), total.value.value_or(-1)};
    }); }},
  PROGRAM("distinct keys") { return exchanged_parcels(in).unique(&Parcel::key).named("unique").map(only_key_of); }},
  PROGRAM("join") {
    const Parcels right = exchanged_parcels(timed_parcels(copy.read(other)), "right");
    return exchanged_parcels(timed_parcels(in)).interval_join(right, -15ms, 15ms).by(&Parcel::key, &Parcel::key).named("join").map([](const auto& both) {
      const auto& [first, second] = both;
      return Parcel{first.time, first.key, first.value * 1000 + second.value};
    }); }},
  PROGRAM("two stages") {
    const Parcels sums = sums_by_key(exchanged_parcels(timed_parcels(in)).tumbling(20ms)).map(with_other_key);
    return sums_by_key(exchanged_parcels(sums, "again").tumbling(100ms), "sums of sums"); }},
  PROGRAM("total of windows") {
    const Parcels sums = sums_by_key(exchanged_parcels(timed_parcels(in)).tumbling(40ms));
    return sums.exchange().named("all").total().sum(&Parcel::value).named("total").map(parcel_of_sum); }},
  PROGRAM("two branches") {
    const Parcels timed = timed_parcels(in);
    copy.write(sums_by_key(exchanged_parcels(timed.map(with_other_key), "other").tumbling(70ms), "other sums"));
    return sums_by_key(Parcels(exchanged_parcels(timed)).tumbling(40ms)); }},
};
// These have further kinds of state to divide.
constexpr std::array kReshardPrograms = {
  PROGRAM("timers") {
    const auto on_element = [](std::int64_t& sum, const Parcel& parcel, auto& context) {
      sum += parcel.value;
      context.wake_at(EventTime((parcel.time.time_since_epoch() / 100ms + 1) * 100ms));
    };
    const auto on_timer = [](std::int64_t& sum, auto& context) { context.emit(Parcel{context.time(), context.key(), sum}); };
    return exchanged_parcels(timed_parcels(in)).keyed_process<Parcel>(&Parcel::key, std::int64_t{0}, on_element, on_timer).named("timers"); }},
  PROGRAM("batches by key") {
    const auto size_of = [](const std::vector<Parcel>& all) { return Parcel{{}, all.front().key, std::ssize(all)}; };
    return exchanged_parcels(in).partition(4, &Parcel::key).named("batches").map(size_of); }},
  PROGRAM("delays") {
    const Parcels delayed = timed_parcels(in).delay(70ms).named("delay");
    return sums_by_key(exchanged_parcels(delayed).tumbling(40ms, {.allowed_lateness = 100ms})); }},
  PROGRAM("hopping windows with lateness") {
    return sums_by_key(exchanged_parcels(timed_parcels(in)).hopping(60ms, 20ms, {.allowed_lateness = 300ms})); }},
  PROGRAM("sessions with lateness") {
    return sums_by_key(exchanged_parcels(timed_parcels(in)).session(30ms, {.allowed_lateness = 300ms})); }},
  PROGRAM("union") {
    const Parcels right = exchanged_parcels(timed_parcels(copy.read(other)), "right");
    return sums_by_key(queued_parcels(exchanged_parcels(timed_parcels(in))).union_with(right).named("union").tumbling(40ms)); }},
  PROGRAM("table") {
    return exchanged_parcels(in).look_up(copy.read(other)).by(&Parcel::key, &Parcel::key).named("table").map([](const auto& both) {
      const auto& [element, row] = both;
      return Parcel{element.time, element.key, row ? row->value : -1};
    }); }},
};
#undef PROGRAM
// clang-format on

// Returns a clock that depends only on the seed. It may be behind the virtual time of a former copy, or ahead of it.
auto shard_clock(std::uint64_t seed) {
  std::mt19937_64 random(seed);
  const std::uint64_t longest_step = 100U << random() % 12;
  return [random, longest_step, now = std::chrono::system_clock::time_point(24h * 365 * 50)]() mutable {
    return now += std::chrono::microseconds(random() % longest_step);
  };
}

// Shows only the rows that differ, because GoogleTest would print only the first 32.
void expect_shard_rows(const ShardedJob& job, const std::vector<std::string>& expected, const std::string& log) {
  const std::vector<std::string> rows = job.rows();
  std::vector<std::string> missing;
  std::vector<std::string> surplus;
  std::ranges::set_difference(expected, rows, std::back_inserter(missing));
  std::ranges::set_difference(rows, expected, std::back_inserter(surplus));
  EXPECT_TRUE(rows == expected) << "missing: " << ::testing::PrintToString(missing)
                                << "\nsurplus: " << ::testing::PrintToString(surplus) << '\n'
                                << log;
}

// Returns the number of kills. A copy that has ended may start again too, as a standby would.
int disturb_shards(ShardedJob& job, std::mt19937_64& random) {
  std::vector<int> frozen_until(job.copies.size());
  std::vector<bool> has_ended(job.copies.size());
  int kills = 0;
  for (int round = 0; round < 80; ++round) {
    for (std::size_t shard = 0; shard < job.copies.size(); ++shard) {
      auto& copy = job.copies[shard];
      if (random() % 50 == 0) frozen_until[shard] = round + static_cast<int>(random() % 25);
      if (round < frozen_until[shard] || (!copy && random() % (has_ended[shard] ? 60 : 3) != 0)) continue;
      if (!copy) job.start(shard, std::chrono::microseconds(200 + random() % 6000));

      job.server.is_down = [&random] { return random() % 12 == 0; };
      copy->loop.advance(std::chrono::microseconds(random() % 20'000));
      const bool dies = random() % 20 == 0;
      std::uint64_t callbacks = random() % 30;
      if (dies) LoopRef(copy->loop).get()->run_until([&] { return callbacks-- == 0; });
      job.server.is_down = [] { return false; };

      EXPECT_EQ(copy->errors.find("shuffle data"), std::string::npos) << copy->errors;
      has_ended[shard] = copy->has_ended() && copy->errors.empty();
      kills += dies ? 1 : 0;
      if (dies || copy->has_ended()) copy.reset();
    }
  }
  for (std::size_t shard = 0; shard < job.copies.size(); ++shard) {
    if (job.copies[shard] ? !job.copies[shard]->errors.empty() : !has_ended[shard]) job.start(shard);
  }
  return kills;
}

TEST(ShardSimulation, RowsAreThoseOfOneUndisturbedShard) {
  const std::uint64_t first = from_environment("PENSTOCK_CRASH_FIRST", 0);
  const std::uint64_t seeds = from_environment("PENSTOCK_SHARD_SEEDS", 6 * kShardPrograms.size());
  int kills = 0;
  for (std::uint64_t seed = first; seed < first + seeds && !HasFailure(); ++seed) {
    report_seed(seed);
    const LoggedProblems log;
    const ShardProgram& chosen = kShardPrograms[seed % kShardPrograms.size()];
    SCOPED_TRACE("PENSTOCK_CRASH_FIRST=" + std::to_string(seed) + ", " + chosen.name);
    std::mt19937_64 random(seed);
    const ParcelInputs inputs{random_parcels(random), random_parcels(random)};
    const auto program = [&, max_rows = random() % 3 == 0 ? 8 : 100'000](ShardCopy& copy) {
      copy.write(chosen.build(copy.read(inputs[0]), copy, inputs[1]), max_rows);
    };
    std::vector<std::string> expected;
    {
      ShardedJob one(1, program);
      one.start_all();
      ASSERT_TRUE(one.advance(20s));
      expected = one.rows();
      ASSERT_FALSE(expected.empty());
    }

    ShardedJob job(2 + random() % 3, program);
    job.wall_time = shard_clock(seed);
    job.options.every = std::chrono::milliseconds(20 + random() % 60);
    if (random() % 3 != 0) {
      detail::mail_limits() = {.letter = 30 + random() % 150,
                               .until_snapshot = 200 + random() % 2000,
                               .uncommitted = 300 + random() % 3000,
                               .unread = 2000 + random() % 6000,
                               .read_ahead = random() % 3000,
                               .lead = random() % 3000};
    }
    kills += disturb_shards(job, random);
    EXPECT_TRUE(job.advance(20s)) << log.text;
    expect_shard_rows(job, expected, log.text);
  }
  std::cout << seeds << " seeds, " << kills << " kills\n";
  EXPECT_GT(kills, 0);
}

// Runs each shard for a moment, unless it is frozen. Only a calm round has no failure. The shards may be replaced at any point.
void run_reshard_round(ShardedJob& job, std::mt19937_64& random, bool is_calm) {
  for (std::size_t shard = 0; shard < job.copies.size() && !job.replace_shards(); ++shard) {
    auto& copy = job.copies[shard];
    if (!is_calm && random() % 3 == 0) continue;
    if (!copy || (is_calm && !copy->errors.empty()))
      job.start(shard, std::chrono::microseconds(2000 + random() % 12'000));
    job.server.is_down = [&random, is_calm] { return !is_calm && random() % 12 == 0; };
    copy->loop.advance(std::chrono::microseconds(random() % 30'000));
    const bool dies = !is_calm && random() % 10 == 0;
    std::uint64_t callbacks = random() % 30;
    if (dies) LoopRef(copy->loop).get()->run_until([&] { return callbacks-- == 0; });
    job.server.is_down = [] { return false; };
    if (dies || (copy->has_ended() && !is_calm)) copy.reset();
  }
}

void reshard_with_failures(ShardedJob& job, std::mt19937_64& random) {
  for (auto rounds = random() % 20; rounds > 0; --rounds) run_reshard_round(job, random, false);
  run_reshard_round(job, random, true);  // each shard needs a snapshot
  const std::size_t shards = 1 + random() % 5;
  job.server.reshard("", {"job", shards});
  for (int round = 0; job.server.wanted_shards != 0; ++round) {
    ASSERT_LT(round, 1000) << job.server.judge(shards).delay << job.server.judge(shards).refusal;
    if (round < 30 && random() % 100 == 0) job.server.reshard("", {"job", 0});
    run_reshard_round(job, random, round >= 30);
  }
}

TEST(ShardSimulation, RowsStayTheSameWhenTheNumberOfShardsChanges) {
  std::vector<ShardProgram> programs(kShardPrograms.begin(), kShardPrograms.end());
  programs.insert(programs.end(), kReshardPrograms.begin(), kReshardPrograms.end());
  const std::uint64_t first = from_environment("PENSTOCK_CRASH_FIRST", 0);
  const std::uint64_t seeds = from_environment("PENSTOCK_SHARD_SEEDS", 4 * programs.size());
  std::uint64_t changes = 0;  // before the last row
  for (std::uint64_t seed = first; seed < first + seeds && !HasFailure(); ++seed) {
    report_seed(seed);
    const LoggedProblems log;
    const ShardProgram& chosen = programs[seed % programs.size()];
    SCOPED_TRACE("PENSTOCK_CRASH_FIRST=" + std::to_string(seed) + ", " + chosen.name);
    std::mt19937_64 random(seed);
    const ParcelInputs inputs{random_parcels(random), random_parcels(random)};
    const auto program = [&](ShardCopy& copy) { copy.write(chosen.build(copy.read(inputs[0]), copy, inputs[1])); };
    auto job = std::make_optional<ShardedJob>(1, program);
    job->start_all();
    ASSERT_TRUE(job->advance(20s));
    const std::vector<std::string> expected = job->rows();

    job.emplace(1 + random() % 4, program);
    job->wall_time = shard_clock(seed);
    job->options.every = std::chrono::milliseconds(20 + random() % 60);
    if (random() % 2 == 0)
      detail::mail_limits() = {
          .letter = 30 + random() % 150, .unread = 2000 + random() % 6000, .lead = random() % 1000};
    for (int step = 0; step < 3 && !HasFailure(); ++step) {
      const std::size_t before = job->copies.size();
      ASSERT_NO_THROW(reshard_with_failures(*job, random));
      changes += job->copies.size() != before && job->rows().size() < expected.size() ? 1U : 0U;
    }
    job->start_all();
    EXPECT_TRUE(job->advance(20s)) << log.text;
    expect_shard_rows(*job, expected, log.text);
  }
  std::cout << seeds << " seeds, " << changes << " changes\n";
  EXPECT_GE(changes, seeds / 2);
}

}  // namespace
}  // namespace penstock::persist_tests
