// The life of a persisted program: saving, ending, signals and outages.
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <memory>
#include <thread>
#include <utility>

#include "penstock/event_time.hpp"
#include "runtime/monitor/watch.hpp"
#include "tests/client/becomes_true.hpp"
#include "tests/runtime/persist/steps.hpp"

namespace penstock::persist_tests {
namespace {

using ::testing::HasSubstr;

struct Persist : PersistCase {};

long amount(const std::string& line) { return std::stol(line); }

detail::SnapshotReport figures_of(const Stream<std::string>& node) {
  return detail::report(*node.pin()->graph()).snapshot.value();
}

// Files cannot grow while it exists.
class FullDisk {
 public:
  FullDisk() {
    getrlimit(RLIMIT_FSIZE, &before_);
    const rlimit none{0, before_.rlim_max};
    setrlimit(RLIMIT_FSIZE, &none);
  }
  ~FullDisk() {
    setrlimit(RLIMIT_FSIZE, &before_);
    std::signal(SIGXFSZ, handler_);
  }

 private:
  rlimit before_{};
  const sighandler_t handler_ = std::signal(SIGXFSZ, SIG_IGN);
};

void program_4() {
  // clang-format off
auto orders = from_textfile("orders.txt", {.tail = true}).named("orders");
orders.map(amount).accumulate(std::plus<>(), 0L).named("total").sink_to_textfile("totals.txt").named("out");
orders.persist("state.db");
orders.start();
  // clang-format on
}

TEST_F(Persist, Program4ContinuesAfterEachKill) {
#ifdef __SANITIZE_THREAD__
  GTEST_SKIP() << "ThreadSanitizer may take the new thread of a forked child for one of the parent";
#endif
  std::string expected;
  long total = 0;
  for (int round = 0; round < 4; ++round) {
    for (int i = 0; i < 100; ++i) {
      folder.append("orders.txt", std::to_string(round * 100 + i) + "\n");
      expected += std::to_string(total += round * 100 + i) + "\n";
    }
    const pid_t child = fork();
    if (child == 0) {
      alarm(kDeadline.count());
      program_4();
      for (;;) pause();
    }
    EXPECT_TRUE(becomes_true([&] { return content_of("totals.txt") == expected; }));
    if (round == 0) {
      EXPECT_THAT(refusal_of(program_4), HasSubstr("'state.db' is in use by another program"));
    }
    kill(child, SIGKILL);
    waitpid(child, nullptr, 0);
    EXPECT_EQ(content_of("totals.txt"), expected);
  }
}

TEST_F(Persist, AGraphWithoutALoopSavesBetweenEmits) {
  for (const int lost : {100, 200}) {
    const Stream<int> numbers;
    numbers.accumulate(std::plus<>(), 0).named("sum").sink_to_textfile("out", {.truncate = true}).named("out");
    const Persistence state = numbers.persist("state.db");
    numbers.emit(1);
    state.save();
    numbers.emit(lost);
  }
  EXPECT_EQ(content_of("out"), "1\n2\n202\n");
}

TEST_F(Persist, SaveInsideTheGraphIsRefused) {
  std::optional<Persistence> state;
  const Stream<int> numbers;
  numbers.sink([&](int) { state->save(); });
  state = numbers.persist("state.db");
  EXPECT_THROW(numbers.emit(1), LoopError);
}

TEST_F(Persist, ARangeWithoutALoopIsSavedWhileItRuns) {
  const auto numbers = from_iterable(std::views::iota(0L)).named("numbers");
  numbers.sink([node = numbers.pin().get()](long) {
    if (node->snapshotter()->coordinator().report().saved > 2)
      dynamic_cast<detail::SourceControl&>(*node).stop_source();
  });
  numbers.persist("state.db", {.every = 1ms});
  numbers.start();
  EXPECT_GT(numbers.pin()->snapshotter()->coordinator().report().saved, 2);
}

TEST_F(Persist, ASecondRunOnAGrownFileGivesTheOutputOfOneRun) {
  const auto run_on_file = [] {
    const auto lines = from_textfile("in").named("in");
    lines.map([](const std::string& line) {
           return Event{std::stol(line), 1};
         })
        .event_time(time_of)
        .tumbling(10ms)
        .by(key_of)
        .sum(&Event::value)
        .named("counts")
        .map(of_result)
        .map(line_of)
        .sink_to_textfile("out")
        .named("out");
    lines.persist("state.db");
    return run(lines);
  };
  folder.write("in", "1\n2\n11\n1");
  EXPECT_EQ(run_on_file(), 0);
  EXPECT_EQ(content_of("out"), "10 31\n20 11\n");
  folder.append("in", "2\n25\n");
  EXPECT_EQ(run_on_file(), 0);
  EXPECT_EQ(run_on_file(), 0);
  EXPECT_EQ(content_of("out"), "10 21\n20 21\n30 11\n");
}

TEST_F(Persist, ASignalTakesASnapshotAndFlushesNothing) {
  const auto run_until = [](const std::string& last) {
    const auto lines = from_textfile("in", {.tail = true}).named("in");
    lines.partition(2)
        .named("pairs")
        .map([](const auto& two) { return two.front() + two.back(); })
        .sink_to_textfile("out")
        .named("out");
    lines.delay(1h).named("later");
    lines.sink([last](const std::string& line) {
      if (line == last) std::raise(SIGTERM);
    });
    lines.persist("state.db", {.every = 1h});
    return run(lines);
  };
  folder.write("in", "a\nb\nc\n");
  EXPECT_EQ(run_until("c"), 0);
  EXPECT_EQ(content_of("out"), "ab\n");
  folder.append("in", "d\n");
  EXPECT_EQ(run_until("d"), 0);
  EXPECT_EQ(content_of("out"), "ab\ncd\n");
}

TEST_F(Persist, ASignalIsNoErrorIfOnlyOneInputOfAJoinHasEnded) {
  const auto run_until = [](const std::string& last) {
    VirtualLoop loop;
    const auto finite = from_iterable(std::vector<std::string>{"a"}, {.loop = loop}).named("finite");
    const auto live = from_textfile("in", {.tail = true, .loop = loop}).named("live");
    const auto both = finite.union_with(live.delay(1s).named("later")).named("both");
    const auto triples = both.partition(3).named("triples");
    triples.map([](const auto& three) { return three[0] + three[1] + three[2]; }).sink_to_textfile("out").named("out");
    both.sink([last](const std::string& line) {
      if (line == last) std::raise(SIGTERM);
    });
    live.persist("state.db", {.every = 1h});
    return run(finite, live);
  };
  folder.write("in", "b\n");
  EXPECT_EQ(run_until("b"), 0);
  folder.append("in", "c\n");
  EXPECT_EQ(run_until("c"), 0);
  EXPECT_EQ(content_of("out"), "abc\n");
}

TEST_F(Persist, ASignalDoesNotCutTheLastFlushShort) {
  folder.write("table", "row\n");
  for (const std::string name : {"alone", "with_table", "with_emitted_table"}) {
    VirtualLoop loop;
    const auto numbers = from_iterable(std::vector{1, 2, 3}, {.loop = loop}).named("numbers");
    Stream<int> input = numbers;
    Stream<std::string> table(loop);  // It never ends.
    if (name == "with_table") table = from_textfile("table", {.tail = true, .loop = loop});
    if (name != "alone") {
      const auto same_key = [](const auto& /*element*/) { return 0; };
      input = numbers.look_up(table.named("table")).by(same_key, same_key).named("rows").pluck<0>();
    }
    const auto flushed = input.partition(10).named("batch").flatten().buffer(10).rate_limit(1s);
    flushed.sink_to_textfile(name).named("out");
    const auto clock = from_periodic([] { return 0; }, 1s, {.loop = loop});  // stops when run() has noticed the signal
    clock.sink([](int /*tick*/) {});
    flushed.sink([&clock](int number) {
      if (number != 2) return;
      std::raise(SIGTERM);
      EXPECT_TRUE(becomes_true([&] { return !dynamic_cast<detail::SourceControl&>(*clock.pin()).is_running(); }));
    });
    numbers.persist(name + ".db");
    if (name == "with_emitted_table") table.emit("row");
    EXPECT_EQ(detail::run_sources({flushed, clock}), 0) << name;
    EXPECT_EQ(content_of(name), "1\n2\n3\n") << name;
  }
}

TEST_F(Persist, ASignalStopsWaitingBehindAZip) {
  const auto run_until = [](const std::string& last) {
    VirtualLoop loop;
    const auto many = from_textfile("many", {.tail = true, .loop = loop}).named("many");
    const auto few = from_textfile("few", {.tail = true, .loop = loop}).named("few");
    const auto pairs = many.buffer(10).zip(few, ZipOptions{.maxsize = 1}).named("pairs").pluck<0>();
    pairs.sink_to_textfile("out").named("out");
    pairs.sink([last](const std::string& line) {
      if (line == last) std::raise(SIGTERM);
    });
    many.persist("state.db", {.every = 1h});
    return run(many);
  };
  folder.write("many", "a\nb\nc\nd\ne\n");
  folder.write("few", "1\n");
  EXPECT_EQ(run_until("a"), 0);
  folder.append("few", "2\n3\n4\n5\n");
  EXPECT_EQ(run_until("e"), 0);
  EXPECT_EQ(content_of("out"), "a\nb\nc\nd\ne\n");
}

TEST_F(Persist, AStopWaitsForThePositionOfACoroutine) {
  std::vector<int> seen;
  for (int run = 1; run <= 2; ++run) {
    VirtualLoop loop;
    const auto pages = [](Emitter<int> out) -> asio::awaitable<void> {
      for (int page = out.position_or(0);; out.position(++page)) {
        for (int row = 0; row < 3; ++row) co_await out.emit(10 * page + row);
      }
    };
    const auto rows = from_coroutine<int>(pages, {.loop = loop}).named("rows");
    rows.rate_limit(1s).sink([&](int row) { seen.push_back(row); });
    const Persistence state = rows.persist("state.db");
    rows.start();
    loop.advance(500ms);
    rows.stop();
    state.save();
  }
  EXPECT_EQ(seen, (std::vector{0, 1, 2, 10, 11, 12}));
}

TEST_F(Persist, ADrainAfterAStopWaitsForThePositionOfACoroutine) {
  std::atomic<int> seen{0};
  const auto pages = [](Emitter<int> out) -> asio::awaitable<void> {
    for (int page = out.position_or(0);; out.position(++page)) {
      for (int row = 0; row < 1000; ++row) co_await out.emit(row);
    }
  };
  const auto rows = from_coroutine<int>(pages).named("rows");
  rows.sink([&seen](int /*row*/) { ++seen; });
  rows.persist("state.db", {.every = 1h});
  for (int round = 0; round < 20; ++round) {
    const int before = seen.load();
    rows.start();
    while (seen.load() == before) std::this_thread::yield();
    rows.stop();
    rows.drain();
    EXPECT_EQ(seen.load() % 1000, 0);
  }
}

TEST_F(Persist, AStartBeforeThePositionOfACoroutineRestoresBackPressure) {
  VirtualLoop loop;
  int emitted = 0;
  bool starts_again = false;
  const auto page = [](Emitter<int> out) -> asio::awaitable<void> {
    for (int row = out.position_or(0); row < 20; ++row) co_await out.emit(row);
    out.position(20);
  };
  const auto rows = from_coroutine<int>(page, {.loop = loop}).named("rows");
  const auto count = [&](int row) {
    ++emitted;
    if (std::exchange(starts_again, false)) rows.start();
    return row;
  };
  rows.map(count).rate_limit(1s).sink([](int /*row*/) {});
  rows.persist("state.db", {.every = 1h});
  rows.start();
  loop.advance(500ms);
  rows.stop();
  starts_again = true;
  loop.advance(100ms);
  EXPECT_LT(emitted, 10);
  loop.advance(1min);
  rows.drain();
  EXPECT_EQ(emitted, 20);
}

TEST_F(Persist, OnlyChangedKeysAreWritten) {
  const Stream<std::string> words;
  words
      .keyed_accumulate(
          std::identity(), [](int count, const std::string&) { return count + 1; }, 0)
      .named("counts");
  const Persistence state = words.persist("state.db");
  for (int i = 0; i < 1000; ++i) words.emit(std::to_string(1000 + i));
  state.save();
  EXPECT_EQ(figures_of(words).bytes, 1000 * 16);
  for (int i = 0; i < 50; ++i) words.emit(std::to_string(1000 + i % 2));
  state.save();
  EXPECT_EQ(figures_of(words).bytes, 2 * 16);
}

TEST_F(Persist, CountsLinesAsWaitingWhileTheDiskIsFull) {
  const Stream<std::string> words;
  words.sink_to_textfile("out").named("out");
  const auto rows = [&words] { return detail::report(*words.pin()->graph()).nodes.back().rows; };
  const Persistence state = words.persist("state.db");
  EXPECT_EQ(rows(), detail::RowCounts());
  words.emit("a");
  std::optional<FullDisk> full(std::in_place);
  words.emit("b");
  words.emit("c");
  full.reset();
  EXPECT_EQ(rows(), (detail::RowCounts{.waiting = 2, .written = 1}));
  state.save();
  EXPECT_EQ(rows(), (detail::RowCounts{.written = 3}));
}

TEST_F(Persist, ReportsTheLastTenSnapshotsAlsoIfTheyFail) {
  VirtualLoop loop;
  const Stream<std::string> words(loop);
  words.set_error_handler([](const std::exception_ptr&) {});
  words.sink_to_textfile("out").named("out");
  const Persistence state = words.persist("state.db", {.every = 1h});
  for (int i = 0; i < 12; ++i) state.save();
  words.emit("a");
  {
    const FullDisk full;
    EXPECT_THAT(refusal_of([&] { state.save(); }), HasSubstr("cannot write"));
  }
  const auto recent = figures_of(words).recent;
  ASSERT_EQ(recent.size(), 10u);
  EXPECT_EQ(recent[8].problem, "");
  EXPECT_THAT(recent[9].problem, HasSubstr("cannot write"));
  EXPECT_LT(recent[8].began, recent[9].began);
}

TEST_F(Persist, ReportsNoFailedSnapshotAfterCloseAndDrain) {
  LoopThread thread;
  const auto errors = std::make_shared<std::atomic<int>>(0);
  int errors_at_end = 0;
  std::optional<FullDisk> full;
  {
    const auto ones = from_periodic([] { return 1L; }, 1ms, {.loop = thread.loop()}).named("ones");
    ones.set_error_handler([errors](const std::exception_ptr&) { ++*errors; });
    ones.accumulate(std::plus<>(), 0L).named("total").sink([](long) {});
    const Persistence state = ones.persist("state.db", {.every = 1ms});
    set_log_handler([](LogLevel, std::string_view) {});
    full.emplace();
    ones.start();
    EXPECT_THROW(ones.close(), Unavailable);
    EXPECT_THROW(ones.drain(), Unavailable);
    errors_at_end = *errors;
  }
  // The graph releases its error handler when it is destroyed.
  const bool is_destroyed = becomes_true([&] { return errors.use_count() == 1; });
  full.reset();
  set_log_handler(nullptr);
  EXPECT_TRUE(is_destroyed);
  EXPECT_GT(errors_at_end, 0);
  EXPECT_EQ(*errors, errors_at_end);
}

TEST_F(Persist, AFullDiskLosesNothingAndTheStreamGoesOn) {
  for (int run = 0; run < 2; ++run) {
    VirtualLoop loop;
    const Stream<std::string> words(loop);
    std::vector<std::string> errors;
    words.set_error_handler([&](std::exception_ptr error) { errors.push_back(Failure{error, ""}.message()); });
    words.unique().named("seen").sink_to_textfile("out").named("out");
    const Persistence state = words.persist("state.db", {.every = 1s});
    if (run == 1) {
      for (const char* const word : {"a", "b", "c", "d"}) words.emit(word);
      break;
    }
    words.emit("a");
    set_log_handler([](LogLevel, std::string_view) {});
    std::optional<FullDisk> full(std::in_place);
    loop.advance(1s);
    words.emit("b");
    loop.advance(2s);
    const std::string problem = figures_of(words).problem;
    const std::string refusal = refusal_of([&] { state.save(); });
    full.reset();
    words.emit("c");
    loop.advance(1s);
    set_log_handler(nullptr);
    EXPECT_THAT(errors, ::testing::ElementsAre(HasSubstr("cannot write a snapshot to 'state.db'")));
    EXPECT_THAT(problem, HasSubstr("snapshots fail: cannot save 'out'"));
    EXPECT_THAT(refusal, HasSubstr("cannot write to 'out'"));
    EXPECT_EQ(figures_of(words).problem, "");
  }
  EXPECT_EQ(content_of("out"), "a\nb\nc\nd\n");
}

TEST_F(Persist, AnOutageStopsTheSourcesSoThatTheNextRunDeliversTheElement) {
  const auto run_with = [](bool is_down) {
    const auto lines = from_textfile("in", {.tail = is_down}).named("in");
    lines
        .map([is_down](const std::string& line) {
          return is_down && line == "b" ? throw Unavailable("the server is down") : line;
        })
        .sink_to_textfile("out")
        .named("out");
    lines.persist("state.db", {.every = 1ms});
    return run(lines);
  };
  folder.write("in", "a\nb\nc\n");
  EXPECT_EQ(run_with(true), 1);
  EXPECT_EQ(run_with(false), 0);
  EXPECT_EQ(content_of("out"), "a\nb\nc\n");
}

TEST_F(Persist, AStuckSnapshotNamesItsNode) {
  VirtualLoop loop;
  const Stream<std::string> words(loop);
  words.buffer(5).named("queue").rate_limit(1min).sink([](const std::string&) {});
  words.persist("state.db", {.every = 1s});
  std::vector<std::string> lines;
  set_log_handler([&](LogLevel, std::string_view text) { lines.emplace_back(text); });
  words.emit("a");
  words.emit("b");
  loop.advance(10s);
  EXPECT_EQ(figures_of(words).problem, "");
  loop.advance(20s);
  set_log_handler(nullptr);
  EXPECT_THAT(lines, ::testing::ElementsAre("persist: the snapshot is stuck: it waits for the elements in 'queue'"));
  EXPECT_EQ("persist: " + figures_of(words).problem, lines.at(0));
  loop.advance(33s);
  EXPECT_EQ(figures_of(words).problem, "");
}

TEST_F(Persist, AnIdleStreamClosesTheWindowsOfTheLastRun) {
  std::vector<std::int64_t> counts;
  for (const Duration life : {100ms, 5000ms}) {
    VirtualLoop loop;
    const Events events(loop);
    events.event_time(time_of, {.max_delay = 10ms, .idle_after = 1s})
        .tumbling(1s)
        .by(key_of)
        .sum(&Event::value)
        .named("sums")
        .sink([&](const auto& window) { counts.push_back(window.value); });
    events.persist("state.db", {.every = 50ms});
    if (life < 1s) events.emit({0, 5});
    loop.advance(life);
  }
  EXPECT_EQ(counts, std::vector<std::int64_t>{5});
}

TEST_F(Persist, WorksBeforeTheProgramsOwnLoopRuns) {
  for (const char* const line : {"a\n", "b\n"}) {
    folder.append("in", line);
    asio::io_context io;
    const auto lines = from_textfile("in", {.loop = io}).named("in");
    lines.sink_to_textfile("out").named("out");
    lines.persist("state.db");
    lines.start();
    lines.async_drain([](const std::exception_ptr& error) { EXPECT_FALSE(error); });
    io.run();
  }
  EXPECT_EQ(content_of("out"), "a\nb\n");
}

TEST_F(Persist, APersistedGraphCannotChange) {
  const Stream<int> numbers;
  const Stream<int> other;
  const Sink sink = numbers.sink([](int) {});
  numbers.persist("state.db");
  const std::vector<std::function<void()>> changes{[&] { numbers.connect(other); },
                                                   [&] { other.connect(sink); },
                                                   [&] { numbers.disconnect(sink); },
                                                   [&] { sink.destroy(); },
                                                   [&] { numbers.buffer(1); },
                                                   [&] { other.zip(numbers); },
                                                   [&] { sink.on_error(ErrorPolicy::dead_letter(Stream<Failure>())); }};
  for (const auto& change : changes) EXPECT_THAT(refusal_of(change), HasSubstr("is persisted, so it cannot change"));
  EXPECT_THAT(refusal_of([&] { sink.persist("other.db"); }), HasSubstr("persisted already"));
}

}  // namespace
}  // namespace penstock::persist_tests
