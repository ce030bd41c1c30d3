// Simulates sinks with an outbox under random faults, in virtual time.
#include <gmock/gmock.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "runtime/monitor/watch.hpp"
#include "tests/runtime/persist/outbox_case.hpp"
#include "tests/support/matchers.hpp"
#include "tests/support/progress.hpp"

namespace penstock::persist_tests::outbox {
namespace {

using matchers::ElementsAre;

// Random graphs, crashes, outages, lost answers, bad rows and small outboxes.
class OutboxSimulation {
 public:
  static constexpr long kRows = 120;

  static bool is_bad(long row) { return row % 17 == 3; }

  // With several sinks, a good row needs an earlier one that another sink writes, and a bad row needs one that never comes.
  OutboxSimulation(unsigned seed, long sinks) : random_(seed), sinks_(sinks) {
    if (sinks == 1) database.is_bad = is_bad;
    database.must_wait = [this](long row) {
      const bool needs_earlier = row % 4 != 0 && !is_bad(row - 1);
      return sinks_ > 1 && (is_bad(row) || (needs_earlier && std::ranges::count(database.rows, row - 1) == 0));
    };
    database.before_commit = database.after_commit = [this] {
      if (below(8) == 0) throw Unavailable("the connection has ended");
    };
  }

  // Returns false after a crash.
  bool run_once(bool may_crash) {
    VirtualLoop loop;
    const auto in = from_iterable(up_to(kRows), {.loop = loop}).named("in");
    const Stream<Failure> errors;
    errors.map([](const Failure& failure) { return std::to_string(std::any_cast<long>(failure.element)); })
        .sink_to_textfile("bad.txt")
        .named("bad");
    const OutboxOptions options{
        .max_rows = 1 + below(40), .idempotent = is_idempotent, .at_once = at_once, .markers_expire = below(2) == 0};
    const Stream<long> rows = shaped(in.rate_limit(10ms));
    for (long sink = 0; sink < sinks_; ++sink) {
      (sinks_ == 1 ? rows : rows.filter([this, sink](long row) { return row % sinks_ == sink; }))
          .pipe(transactional(std::make_shared<ToModel>(database), options))
          .named("out " + std::to_string(sink))
          .on_error(ErrorPolicy::dead_letter(errors));
    }
    in.persist("state.db", {.every = 20ms * (1 + below(30))});
    in.start();
    for (long turns = may_crash ? below(60) : 0; turns > 0; --turns) {
      database.is_down = below(10) == 0;
      long callbacks = below(6);
      if (below(2) == 0) {
        loop.advance(1ms * below(60));
      } else {
        LoopRef(loop).get()->run_until([&] { return callbacks-- <= 0; });
      }
    }
    database.is_down = false;
    if (may_crash) return crash(in);
    in.drain();
    return true;
  }

  long below(long limit) { return static_cast<long>(random_() % static_cast<unsigned long>(limit)); }

  Database database;

 private:
  // The files and the database are put back to this moment, whatever the graph does while it is destroyed.
  bool crash(const Source<long>& in) {
    std::filesystem::create_directory("../crash");
    std::filesystem::copy(".", "../crash");
    const Database at_crash = database;
    in.stop();
    restore = [this, at_crash] {
      database = at_crash;
      for (const auto& file : std::filesystem::directory_iterator(".")) {
        if (file.path().filename() != "bad.txt") std::filesystem::remove(file);  // it must stay the same file
      }
      std::filesystem::copy(
          "../crash", ".",
          std::filesystem::copy_options::recursive | std::filesystem::copy_options::overwrite_existing);
      std::filesystem::remove_all("../crash");
    };
    return false;
  }

  Stream<long> shaped(const Stream<long>& in) const {
    const auto is_even = [](long x) { return x % 2 == 0; };
    if (shape_ == 1) return in.buffer(25);
    if (shape_ == 2) return in.partition(7).named("sevens").flatten().buffer(3);
    if (shape_ == 3 && sinks_ == 1)
      return in.filter(is_even).union_with(in.remove(is_even).buffer(30).rate_limit(30ms)).named("both");
    if (shape_ == 4) return in.map_blocking([](long x) { return x; }, 3);
    return in;
  }

  std::mt19937 random_;
  const long sinks_;
  const long shape_ = below(5);

 public:
  const bool is_idempotent = below(4) == 0;
  const bool at_once = is_idempotent && below(2) == 0;
  const bool keeps_order = shape_ != 3 && sinks_ == 1;
  std::function<void()> restore;
};

void simulate_outboxes(long sinks, std::uint64_t seeds) {
  const std::uint64_t first = from_environment("PENSTOCK_SIM_SEED", 0);
  for (auto seed = first;
       seed < first + from_environment("PENSTOCK_SIM_SEEDS", seeds) && !::testing::Test::HasFailure(); ++seed) {
    report_seed(seed);
    SCOPED_TRACE("PENSTOCK_SIM_SEED=" + std::to_string(seed));
    const InFolder own;
    std::filesystem::create_directory("job");
    std::filesystem::current_path("job");
    OutboxSimulation simulation(static_cast<unsigned>(seed), sinks);
    for (long crashes = simulation.below(6); !simulation.run_once(crashes-- > 0);) simulation.restore();
    simulation.run_once(false);

    std::vector<long> rows;
    for (const long row : simulation.database.rows) {
      if (!simulation.is_idempotent || std::ranges::find(rows, row) == rows.end()) rows.push_back(row);
    }
    std::ifstream file("bad.txt");
    std::vector<long> bad{std::istream_iterator<long>(file), {}};
    if (!simulation.keeps_order) std::ranges::sort(rows);
    if (!simulation.keeps_order) std::ranges::sort(bad);
    std::vector<long> good = up_to(OutboxSimulation::kRows);
    std::erase_if(good, OutboxSimulation::is_bad);
    EXPECT_EQ(rows, good);
    EXPECT_THAT(bad, ElementsAre(3, 20, 37, 54, 71, 88, 105));
  }
}

TEST_F(Outbox, WritesEachRowAndEachDeadLetterOnceWhateverFails) { simulate_outboxes(1, 150); }
TEST_F(Outbox, LetsRowsWaitForThoseOfOtherSinksWhateverFails) { simulate_outboxes(3, 30); }

}  // namespace
}  // namespace penstock::persist_tests::outbox
