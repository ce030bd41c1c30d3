// Persisted programs that are idle, short of memory, or crash again and again.
#include <sqlite3.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <functional>
#include <ranges>
#include <thread>

#include "runtime/persist/state_summary.hpp"
#include "tests/runtime/persist/steps.hpp"
#include "tests/support/in_child.hpp"

namespace penstock::persist_tests {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

struct Upkeep : PersistCase {
  // Gives so many keys a state of 1000 bytes.
  static void add_keys(long count, const PersistOptions& options = {}) {
    const Stream<long> in;
    in.keyed_accumulate([](long key) { return key; }, [](const std::string&, long) { return unpackable_text(1000); },
                        std::string())
        .named("keys");
    const Persistence state = in.persist("state.db", options);
    for (long key = 0; key < count; ++key) in.emit(key);
    state.save();
  }
};

TEST_F(Upkeep, AnIdleStreamWritesNothing) {
  VirtualLoop loop;
  const Events in(loop);
  in.throttle(1s).named("throttle").window(1h).count().named("recent").sink_to_textfile("out").named("out");
  in.event_time(time_of, {.max_delay = 1s, .idle_after = 1s}).tumbling(1s).count().named("counts");
  in.persist("state.db", {.every = 1s});
  const auto log = [] { return content_of("state.db-wal"); };
  for (int round = 0; round < 2; ++round) {
    const std::string before = log();
    in.emit({loop.elapsed() / 1ms, 1});
    loop.advance(10s);
    const std::string after = log();
    EXPECT_NE(after.size(), before.size());
    loop.advance(1min);
    EXPECT_TRUE(log() == after);
  }
}

TEST_F(Upkeep, APartlyTruncatedLogBringsNoOlderSnapshotBack) {
  // Adds 1 in each of so many snapshots, and returns the total. `copy` gets the files as a kill would leave them.
  const auto count = [](const std::string& path, int snapshots, const std::string& copy = "") {
    long total = 0;
    const Stream<long> in;
    in.accumulate(std::plus<>(), 0L).named("total").sink([&total](long sum) { total = sum; });
    const Persistence state = in.persist(path);
    for (int i = 0; i < snapshots; ++i) {
      in.emit(1);
      state.save();
    }
    for (const char* const suffix : {"", "-wal"}) {
      if (!copy.empty()) std::filesystem::copy_file(path + suffix, copy + suffix);
    }
    return total;
  };
  ASSERT_EQ(count("killed.db", 5, "state.db"), 5);

  // The next run takes a snapshot at its start, and then truncates the log.
  static std::string file;
  static std::string log;
  log.clear();
  int (*const keep_files)(int, off_t) = [](int descriptor, off_t size) {
    if (size == 0 && log.empty()) {
      file = content_of("state.db");
      log = content_of("state.db-wal");
    }
    return ftruncate(descriptor, size);
  };
  sqlite3_vfs* const vfs = sqlite3_vfs_find("unix");
  ASSERT_EQ(vfs->xSetSystemCall(vfs, "ftruncate", reinterpret_cast<sqlite3_syscall_ptr>(keep_files)), SQLITE_OK);
  EXPECT_EQ(count("state.db", 1), 6);
  vfs->xSetSystemCall(vfs, "ftruncate", nullptr);
  ASSERT_FALSE(log.empty());

  for (std::size_t size = 0; size < log.size(); size += 4096) {
    folder.write("state.db", file);
    folder.write("state.db-wal", log.substr(0, size));
    EXPECT_EQ(count("state.db", 1), 6) << "with " << size << " bytes of the log";
  }
}

struct ListWithoutNegatives {
  using List = std::vector<long>;
  static List of(long value) { return {value}; }
  static List combine(List older, const List& newer) {
    if (newer.front() < 0) throw Error("negative");
    older.insert(older.end(), newer.begin(), newer.end());
    return older;
  }
  static std::size_t result(const List& all) { return all.size(); }
};

TEST_F(Upkeep, ASnapshotReportsTheElementsThatALargeAggregateHasRefused) {
  VirtualLoop loop;
  const Stream<long> in(loop);
  in.event_time([](long) { return EventTime(); }).tumbling(1s).aggregate(ListWithoutNegatives()).named("list");
  in.persist("state.db", {.every = 1s});
  for (long value = 0; value < 130; ++value) in.emit(value);
  in.emit(-1);  // waits for further elements
  EXPECT_THAT(refusal_of([&] {
                loop.advance(2s);
                in.drain();
              }),
              HasSubstr("negative"));
}

// Counts the snapshots that have begun, and keeps the loop busy for each element before the first.
class SlowSink : public Operator<SlowSink, long, Nothing> {
 public:
  SlowSink(const NodeContext& context, int* snapshots) : Operator(context, "slow"), snapshots_(snapshots) {}
  void receive(long /*element*/, Delivery& /*delivery*/) {
    for (const auto until = loop()->now() + 250ms; *snapshots_ == 0 && loop()->now() < until;)
      std::this_thread::yield();
    ++count_;
  }
  void saves(SavedState& saved) override {
    saved.keep(count_);
    if (count_ > 0 && count_ < 20) ++*snapshots_;
  }

 private:
  int* snapshots_;
  long count_ = 0;
};

TEST_F(Upkeep, SlowElementsLetTheTimerOfTheSnapshotsRun) {
  const auto body = [](Emitter<long> out) -> asio::awaitable<void> {
    for (long i = 0; i < 20; ++i) co_await out.emit(i);
  };
  for (const Source<long>& in :
       {from_iterable(std::vector<long>(20), {.loop = default_loop()}), from_coroutine<long>(body)}) {
    int snapshots = 0;
    in.named("in").attach_sink<SlowSink>(&snapshots).named("slow");
    in.persist(std::to_string(in.pin()->life()->id()), {.every = 50ms});
    EXPECT_EQ(run(in), 0);
    EXPECT_GT(snapshots, 0);
  }
}

TEST_F(Upkeep, AForgottenSinkKeepsTheLinesOfItsFile) {
  const LoggedProblems log;
  for (const PersistOptions& options : {PersistOptions(), PersistOptions{.forget = {"out"}}}) {
    const Stream<int> in;
    in.sink_to_textfile("out").named("out");
    in.persist("state.db", options);
    in.emit(1);
    in.close();
  }
  EXPECT_EQ(content_of("out"), "1\n1\n");
  EXPECT_EQ(log.text, "");
}

TEST_F(Upkeep, TheFileShrinksAfterItsKeysAreGone) {
  add_keys(3000);
  EXPECT_GT(std::filesystem::file_size("state.db"), 3'000'000U);
  add_keys(2, {.forget = {"keys"}});
  EXPECT_LT(std::filesystem::file_size("state.db"), 100'000U);
  EXPECT_EQ(detail::summary_of_state_file("state.db").nodes.at(0).keys, 2U);
}

TEST_F(Upkeep, ASoundFileIsNeverCalledDamagedForLackOfMemory) {
  add_keys(300);
  int refusals = 0;
  for (sqlite3_int64 limit = 20'000; limit < 600'000; limit += 9'000) {
    sqlite3_hard_heap_limit64(limit);
    const std::string refusal = refusal_of([] { add_keys(0); });
    sqlite3_hard_heap_limit64(0);
    sqlite3_soft_heap_limit64(0);
    if (refusal == "nothing was refused") continue;
    ++refusals;
    EXPECT_THAT(refusal, ::testing::AllOf(HasSubstr("out of memory"), Not(HasSubstr("damaged")))) << limit;
  }
  EXPECT_GT(refusals, 0);
  EXPECT_EQ(detail::summary_of_state_file("state.db").nodes.at(0).keys, 300U);
}

TEST_F(Upkeep, AnEndForLackOfMemoryIsExplained) {
#ifdef __SANITIZE_THREAD__
  GTEST_SKIP() << "ThreadSanitizer may take the new thread of a forked child for one of the parent";
#endif
  in_child([] {
    add_keys(1);
    if (std::freopen("stderr", "w", stderr) == nullptr) return "";
    std::signal(SIGABRT, [](int) { _exit(1); });
    std::thread([] { throw std::bad_alloc(); }).join();
    return "";
  });
  EXPECT_THAT(content_of("stderr"), HasSubstr("penstock: the program is out of memory"));
}

TEST_F(Upkeep, AFullNodeLosesNothingOnceItsLimitIsRaised) {
  const LoggedProblems log;
  for (const int limit : {10, 50}) {
    const auto numbers = from_iterable(std::views::iota(0, 20)).named("in");
    const auto counts = numbers.event_time([](int) { return EventTime(); })
                            .tumbling(1h, {.max_windows = limit})
                            .by([](int n) { return n; })
                            .count()
                            .named("counts")
                            .on_error(ErrorPolicy::skip())
                            .sink_to_vector();
    numbers.persist("state.db");
    EXPECT_EQ(run(numbers), limit == 10 ? 1 : 0);
    EXPECT_EQ(counts.values().size(), limit == 10 ? 0U : 20U);
  }
  EXPECT_THAT(log.text, HasSubstr("Raise max_windows"));
}

TEST_F(Upkeep, RepeatedCrashesAtOneSnapshotNameTheElement) {
#ifdef __SANITIZE_THREAD__
  GTEST_SKIP() << "ThreadSanitizer may take the new thread of a forked child for one of the parent";
#endif
  const auto log_of_run = [](bool crashes) {
    const std::string status = in_child([crashes] {
      const LoggedProblems log;
      const auto numbers = from_iterable(std::views::iota(1, 100)).named("numbers");
      numbers.sink([&](int n) {
        std::ofstream("log") << log.text;
        if (n == 42 && crashes) std::raise(SIGKILL);
      });
      numbers.persist("state.db");
      return std::to_string(run(numbers));
    });
    return status + content_of("log");
  };
  EXPECT_EQ(log_of_run(true), "");
  EXPECT_EQ(log_of_run(true), "");
  EXPECT_THAT(log_of_run(true), ::testing::AllOf(HasSubstr("the last 2 runs"), HasSubstr("element 42 of 'numbers'"),
                                                 HasSubstr("scatter()")));
  EXPECT_THAT(log_of_run(false), ::testing::StartsWith("0"));
  EXPECT_FALSE(std::filesystem::exists("state.db-starts"));
}

}  // namespace
}  // namespace penstock::persist_tests
