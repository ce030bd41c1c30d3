// Processes that write rolled output are killed, frozen, and lose power or disk space, while a consumer takes their files away.
//
// PENSTOCK_SEED is the first seed, and PENSTOCK_SEEDS their number. Runs in virtual time are repeatable.
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <random>
#include <set>
#include <sstream>
#include <vector>

#include "tests/runtime/rolled/faulty_disk.hpp"
#include "tests/runtime/rolled/support.hpp"
#include "tests/support/progress.hpp"

namespace penstock::rolled_tests {
namespace {

constexpr long kCrashRows = 100;

Row row_with_id(long id) {
  return {id, kMarch + std::chrono::hours(id % 11 == 0 ? id % 4 : id / 25), id % 3 == 0 ? "a" : "b"};
}

class CrashTrial {
 public:
  CrashTrial(std::uint64_t seed, bool has_threads) : random_(seed), has_threads_(has_threads) {}

  // Returns the number of runs that did not reach the end.
  int play() {
    int crashes = 0;
    for (; !run_once(crashes < 12); ++crashes) {
      if (random_() % 3 != 0) consume();
      if (::testing::Test::HasFailure()) return crashes;
    }
    consume();
    EXPECT_EQ(std::ssize(ids_), kCrashRows);
    EXPECT_TRUE(has_ended(start(DiskFault::kNone), false));
    EXPECT_EQ(published(), Files());
    EXPECT_EQ(hidden_folder(), "");
    return crashes;
  }

 private:
  bool run_once(bool has_fault) {
    constexpr DiskFault kFaults[] = {DiskFault::kKill, DiskFault::kPowerLoss, DiskFault::kPowerLoss,
                                     DiskFault::kFailedSync, DiskFault::kFreeze};
    DiskFault fault = kFaults[random_() % (has_threads_ ? 4 : 5)];
    if (!has_threads_ && random_() % 12 == 0) fault = DiskFault::kFull;
    if (!has_fault) fault = DiskFault::kNone;
    const pid_t child = start(fault);
    if (has_ended(child, fault == DiskFault::kFailedSync)) return true;
    if (fault != DiskFault::kFreeze) return false;
    const std::string frozen = std::exchange(state_, state_ + "+");
    for (const char* const suffix : {"", "-wal"}) {
      if (fs::exists(frozen + suffix)) fs::copy_file(frozen + suffix, state_ + suffix);
    }
    has_ended(start(DiskFault::kKill), false);
    consume();
    ::kill(child, SIGCONT);
    has_ended(child, true);
    return false;
  }

  pid_t start(DiskFault fault) {
    const std::uint64_t calls = random_() % 150;
    const RollOptions options{
        .max_rows = random_() % 12, .idle = 10ms * (1 + random_() % 50), .max_open_files = 2 + random_() % 8};
    const Duration every = (has_threads_ ? 20us : 2000us) * static_cast<int>(1 + random_() % 150);
    const pid_t child = ::fork();
    if (child != 0) return child;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::alarm(120);
    set_log_handler([](LogLevel, std::string_view line) { std::ofstream("log", std::ios::app) << line << '\n'; });
    plan_disk_fault(fault, calls);
    ::_exit(program(options, every));
  }

  // Its last batch comes after the last snapshot of the input.
  int program(const RollOptions& options, Duration every) const noexcept {
    std::vector<Row> rows;
    for (long id = 0; id < kCrashRows; ++id) rows.push_back(row_with_id(id));
    const VirtualLoop loop;
    const auto in = from_iterable(rows, {.loop = has_threads_ ? LoopRef() : LoopRef(loop)}).named("in");
    const auto paced =
        in.rate_limit(has_threads_ ? 200us : 20'000us).named("pace").partition(3).named("threes").flatten().buffer(4);
    write_ids(paced, "out/%H/{key}.csv", rolled_by(&Row::time, options).by(&Row::key));
    in.persist(state_, {.every = every});
    return run(in);
  }

  static bool has_ended(pid_t child, bool may_fail) {
    int status = 0;
    EXPECT_EQ(::waitpid(child, &status, WUNTRACED), child);
    const bool is_expected =
        WIFSIGNALED(status) ? WTERMSIG(status) == SIGKILL : status == 0 || WIFSTOPPED(status) || may_fail;
    EXPECT_TRUE(is_expected) << "status " << status << "\n" << content_of("log");
    return status == 0;
  }

  void consume() {
    for (const auto& [name, content] : published()) {
      EXPECT_TRUE(names_.insert(name).second) << name << " has appeared twice";
      EXPECT_TRUE(content.ends_with('\n')) << name;
      std::istringstream lines(content);
      for (long id = 0, before = -1; lines >> id; before = id) {
        const Row row = row_with_id(id);
        EXPECT_TRUE(ids_.insert(id).second) << id << " has appeared twice";
        EXPECT_GT(id, before);
        EXPECT_EQ(name.substr(0, 4), "0" + std::to_string((row.time - kMarch) / 1h) + "/" + row.key);
      }
      storage::remove("out/" + name);
      ::rmdir(("out/" + name.substr(0, 2)).c_str());
    }
  }

  persist_tests::InFolder folder_;
  std::mt19937_64 random_;
  const bool has_threads_;
  std::string state_ = "state";
  std::set<std::string> names_;
  std::set<long> ids_;
};

void play_crash_trials(bool has_threads, std::uint64_t usual) {
  const std::uint64_t first = persist_tests::from_environment("PENSTOCK_SEED", 1);
  const std::uint64_t seeds = persist_tests::from_environment("PENSTOCK_SEEDS", usual);
  int crashes = 0;
  for (std::uint64_t seed = first; seed < first + seeds && !::testing::Test::HasFailure(); ++seed) {
    report_seed(seed);
    SCOPED_TRACE("PENSTOCK_SEED=" + std::to_string(seed));
    crashes += CrashTrial(seed, has_threads).play();
  }
  EXPECT_GE(crashes, static_cast<int>(seeds) - 1);
}

TEST(RolledCrashes, LeaveEachRowInOneFileInVirtualTime) { play_crash_trials(false, 60); }

TEST(RolledCrashes, LeaveEachRowInOneFileWithThreads) { play_crash_trials(true, 20); }

}  // namespace
}  // namespace penstock::rolled_tests
