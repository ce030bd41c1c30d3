// Programs and state files that do not fit each other.
#include <fcntl.h>
#include <sqlite3.h>
#include <unistd.h>

#include "tests/runtime/file_support.hpp"
#include "tests/runtime/persist/steps.hpp"

namespace penstock::persist_tests {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

struct Changes : PersistCase {
  // Adds one amount to the total of key 1, and returns the total.
  template <class Total>
  static Total add(Total amount, const std::string& name = "total", const PersistOptions& options = {},
                   const char* file = "state.db") {
    const Stream<Total> amounts;
    Total total{};
    amounts.keyed_accumulate([](const Total&) { return 1L; }, std::plus<>(), Total())
        .named(name)
        .sink([&](const auto& keyed) { total = keyed.second; });
    amounts.sink_to_textfile("out", {.truncate = true}).named("out");
    amounts.persist(file, options);
    amounts.emit(amount);
    amounts.close();
    return total;
  }

  // Expects that the call changes neither file.
  static std::string refusal_without_change(const std::function<void()>& call) {
    std::ofstream("out", std::ios::app) << "after the snapshot\n";
    const std::string before = content_of("state.db") + content_of("out");
    const std::string refusal = refusal_of(call);
    EXPECT_TRUE(content_of("state.db") + content_of("out") == before) << refusal;
    return refusal;
  }

  static void run_sql(const char* sql) {
    sqlite3* database = nullptr;
    sqlite3_open("state.db", &database);
    EXPECT_EQ(sqlite3_exec(database, sql, nullptr, nullptr, nullptr), SQLITE_OK);
    sqlite3_close(database);
  }
};

class Secretive : public Operator<Secretive, Event, Event> {
 public:
  explicit Secretive(const NodeContext& context) : Operator(context, "secretive") {}
  void receive(const Event& /*event*/, Delivery& /*delivery*/) {}
};

TEST_F(Changes, AllNodesWithoutANameAreListed) {
  const auto lines = from_textfile("in");
  const Events events = lines.map([](const std::string&) { return Event(); }).named("parse");
  events.map(key_of).frequencies();
  events.union_with(events.buffer(1)).scan(Mix(mixed)).map(line_of).sink_to_textfile("out");
  events.partition(2).named("twice");
  events.collect().named("twice");
  events.attach<Secretive>();
  EXPECT_THAT(refusal_of([&] { lines.persist("state.db"); }),
              AllOf(HasSubstr("each of these:\n  from_textfile\n  frequencies, after 'map'\n  union, after 'parse'\n  "
                              "scan, after 'union'\n  sink_to_textfile, after 'map'\n"),
                    HasSubstr("Several nodes have the name 'twice'"),
                    HasSubstr("'secretive' is a custom node that does not say what it saves")));
  EXPECT_FALSE(std::filesystem::exists("state.db"));
}

TEST_F(Changes, AMissingNodeIsRefusedUnlessItIsForgotten) {
  add(5L);
  EXPECT_THAT(refusal_without_change([] { add(1L, "sum"); }),
              AllOf(HasSubstr("keyed_accumulate 'total'"), HasSubstr(R"({.forget = {"total"}})")));
  EXPECT_EQ(add(1L, "sum", {.forget = {"total"}}), 1);
  EXPECT_EQ(add(1L, "sum"), 2);
}

TEST_F(Changes, ForgetDropsTheStateOfAPresentNodeOnlyOnce) {
  add(5L);
  EXPECT_EQ(add(1L, "total", {.forget = {"total"}}), 1);
  EXPECT_EQ(add(1L, "total", {.forget = {"total"}}), 2);
  EXPECT_THAT(refusal_without_change([] { add(1.0, "total", {.forget = {"total"}}); }),
              HasSubstr("give the node a new name"));
  EXPECT_EQ(add(1L), 3);
  EXPECT_EQ(add(1L, "total", {.forget = {"total"}}), 1);
}

TEST_F(Changes, AChangedTypeIsRefusedUnlessItIsUpgraded) {
  add(5L);
  EXPECT_THAT(refusal_without_change([] { add(0.25); }),
              HasSubstr("'total' has changed its type: it saves f8, but the file has i8. Add upgrade<Old>"));
  const PersistOptions options{
      .upgrades = {upgrade<long>("total", [](long total) { return static_cast<double>(total) / 2; })}};
  EXPECT_EQ(add(0.25, "total", options), 2.75);
  EXPECT_EQ(add(0.25, "total", options), 3);
  EXPECT_EQ(content_of("out"), "5\n0.25\n0.25\n");
}

TEST_F(Changes, AnUpgradeWithANewNameMayKeepTheType) {
  add(5L);
  const auto cents = [](long euros) { return 100 * euros; };
  EXPECT_THAT(refusal_without_change([&] { add(1L, "total", {.upgrades = {upgrade<long>("total", cents)}}); }),
              HasSubstr("would run again at each start"));
  EXPECT_THAT(refusal_without_change([&] { add(1L, "cents", {.upgrades = {upgrade<int>("total", "cents", cents)}}); }),
              HasSubstr("Correct the types"));
  EXPECT_EQ(add(1L, "cents", {.upgrades = {upgrade<long>("total", "cents", cents)}}), 501);
  EXPECT_EQ(add(1L, "cents", {.upgrades = {upgrade<long>("total", "cents", cents)}}), 502);
  EXPECT_EQ(add(1L, "sum", {.upgrades = {renamed("cents", "sum")}}), 503);
}

TEST_F(Changes, AnUpgradeThatThrowsChangesNothing) {
  add(5L);
  const auto fails = [](long) -> double { throw std::runtime_error("too large"); };
  EXPECT_THAT(refusal_without_change([&] { add(1.0, "total", {.upgrades = {upgrade<long>("total", fails)}}); }),
              HasSubstr("'total': too large"));
}

TEST_F(Changes, ANewNodeStartsEmptyAndAChangedSizeIsRefused) {
  const auto run_with = [](int size, bool has_new_node) {
    const Stream<int> numbers;
    std::vector<std::size_t> sizes;
    const auto note = [&sizes](const std::vector<int>& window) { sizes.push_back(window.size()); };
    numbers.sliding_window(size).named("old").sink(note);
    if (has_new_node) numbers.sliding_window(size).named("new").sink(note);
    numbers.persist("state.db");
    numbers.emit(1);
    numbers.close();
    return sizes;
  };
  run_with(3, false);
  EXPECT_EQ(run_with(3, true), (std::vector<std::size_t>{2, 1}));
  EXPECT_THAT(refusal_of([&] { run_with(2, true); }), HasSubstr("'old' has n = 2, but the file has n = 3"));
}

TEST_F(Changes, ASavepointOpensLikeTheFile) {
  {
    const Stream<long> amounts;
    amounts.keyed_accumulate([](const long&) { return 1L; }, std::plus<>(), 0L).named("total");
    const Persistence state = amounts.persist("state.db");
    for (int i = 0; i < 2; ++i) {
      amounts.emit(5);
      state.copy_to("savepoint.db");
    }
    amounts.emit(100);
    folder.write("notes.txt", "These notes are not a state file, and nothing may replace them.");
    EXPECT_THAT(refusal_of([&] { state.copy_to("notes.txt"); }), HasSubstr("is not a state file"));
    EXPECT_THAT(refusal_of([&] { state.copy_to("./state.db"); }), HasSubstr("is the state file itself"));
    EXPECT_THAT(refusal_of([&] { state.copy_to("missing/a.db"); }), HasSubstr("cannot write 'missing/a.db'"));
    std::filesystem::create_symlink("/dev/full", "device");
    EXPECT_THAT(refusal_of([&] { state.copy_to("device"); }), HasSubstr("'device': it is not a regular file"));
    EXPECT_TRUE(std::filesystem::is_character_file("device"));
  }
  EXPECT_EQ(add(1L, "total", {}, "savepoint.db"), 11);
}

TEST_F(Changes, OnlyItsUserCanReadAStateUnlessItWasSharedWithAGroup) {
  using std::filesystem::perms;
  const auto mode_of = [](const char* path) { return std::filesystem::status(path).permissions(); };
  const auto run_after = [](perms mode) {
    for (const char* path : {"state.db", "state.db-wal"}) {
      if (std::filesystem::exists(path)) std::filesystem::permissions(path, mode);
    }
    const Persistence state = Stream<long>().persist("state.db");
    state.copy_to("savepoint.db");
    return state;
  };
  for (const auto& [before, after] : {std::pair(0, 0600), std::pair(0644, 0600), std::pair(0640, 0640)}) {
    const Persistence state = run_after(static_cast<perms>(before));
    EXPECT_EQ(mode_of("state.db"), static_cast<perms>(after));
    EXPECT_EQ(mode_of("state.db-wal"), static_cast<perms>(after));
    EXPECT_EQ(mode_of("savepoint.db"), static_cast<perms>(0600));
  }
}

TEST_F(Changes, AFileWithoutItsLogHasAnEarlierSnapshot) {
  {
    const Stream<long> amounts;
    amounts.sink_to_textfile("other").named("other");
    const Persistence state = amounts.persist("state.db");
    std::filesystem::copy_file("state.db", "alone.db");
  }
  EXPECT_THAT(refusal_of([] { add(1L, "total", {}, "alone.db"); }), HasSubstr("sink_to_textfile 'other'"));
}

TEST_F(Changes, TheFileStaysLockedAfterTheProgramHasReadIt) {
  const Stream<long> amounts;
  const Persistence state = amounts.persist("state.db");
  EXPECT_FALSE(content_of("state.db").empty());
  struct flock all {};
  all.l_type = F_WRLCK;
  const int file = open("state.db", O_RDWR | O_CLOEXEC);
  EXPECT_EQ(fcntl(file, F_OFD_SETLK, &all), -1);
  close(file);
}

TEST_F(Changes, SqliteStaysLockedOutWhateverOpensAndClosesTheFile) {
  // A reader that gets in deletes the log when it closes, and with it the later snapshots.
  const auto query = [] {
    sqlite3* database = nullptr;
    sqlite3_open("state.db", &database);
    const int result = sqlite3_exec(database, "SELECT count(*) FROM node", nullptr, nullptr, nullptr);
    sqlite3_close(database);
    return result;
  };
  const std::vector<std::function<void()>> uses{
      [] { content_of("state.db"); },
      [] { EXPECT_THAT(refusal_of([] { Stream<long>().persist("state.db"); }), HasSubstr("is in use")); },
      [] {
        const Persistence other = Stream<long>().persist("other.db");
        EXPECT_THAT(refusal_of([&] { other.copy_to("state.db"); }), HasSubstr("is in use"));
      }};
  {
    const Persistence state = Stream<long>().persist("state.db");
    for (const auto& use : uses) {
      use();
      EXPECT_EQ(query(), SQLITE_BUSY);
      state.save();
      EXPECT_TRUE(std::filesystem::exists("state.db-wal"));
    }
  }
  EXPECT_EQ(query(), SQLITE_OK);
}

TEST_F(Changes, TheFileStaysLockedInASandboxWithAWarning) {
  const LoggedProblems log;
  testing::without_locks_of_open_files([] {
    const Persistence state = Stream<long>().persist("state.db");
    content_of("state.db");
    EXPECT_THAT(refusal_of([] { Stream<long>().persist("state.db"); }), HasSubstr("is in use"));
  });
  EXPECT_THAT(log.text, HasSubstr("state.db' may lose snapshots if another program opens it"));
}

TEST_F(Changes, AFileThatSqliteHasOpenIsRefused) {
  add(1L);
  // A reader in another process locks these bytes. One in this process would lose its lock at any close().
  struct flock shared_bytes {};
  shared_bytes.l_type = F_RDLCK;
  shared_bytes.l_start = 0x40000002;
  shared_bytes.l_len = 510;
  const int file = open("state.db", O_RDONLY | O_CLOEXEC);
  ASSERT_EQ(fcntl(file, F_OFD_SETLK, &shared_bytes), 0);
  EXPECT_THAT(refusal_of([] { add(1L); }), HasSubstr("is in use"));
  close(file);
  EXPECT_EQ(add(1L), 2);
}

TEST_F(Changes, ASnapshotFailsIfAFileWasDeleted) {
  for (const std::string name : {"out", "state.db"}) {
    const InFolder own;
    const Stream<long> amounts;
    amounts.sink_to_textfile("out").named("out");
    amounts.set_error_handler([](const std::exception_ptr& /*error*/) {});
    const Persistence state = amounts.persist("state.db");
    own.remove(name);
    EXPECT_THAT(refusal_of([&] { state.save(); }), HasSubstr("'" + name + "' was deleted"));
  }
}

TEST_F(Changes, ARefusedGraphLeavesItsOutputAlone) {
  add(5L);
  const Stream<long> amounts;
  amounts.sink_to_textfile("out", {.truncate = true}).named("out");
  EXPECT_THROW(amounts.persist("state.db"), Error);
  EXPECT_THAT(refusal_of([&] { amounts.emit(1); }), HasSubstr("'out' stays unchanged"));
  amounts.close();
  EXPECT_EQ(content_of("out"), "5\n");
}

TEST_F(Changes, ForeignAndNewerFilesAreRefused) {
  folder.write("state.db", "time,amount\n1,2\n");
  EXPECT_THAT(refusal_without_change([] { add(1L); }), HasSubstr("is not a state file of Penstock"));
  folder.remove("state.db");
  run_sql("CREATE TABLE customers(name TEXT)");
  EXPECT_THAT(refusal_without_change([] { add(1L); }), HasSubstr("is not a state file of Penstock"));
  folder.remove("state.db");
  add(1L);
  run_sql("PRAGMA user_version = 4");
  EXPECT_THAT(refusal_without_change([] { add(1L); }), HasSubstr("has format 4"));
  EXPECT_THAT(refusal_of([] { add(1L, "total", {}, "missing/state.db"); }),
              HasSubstr("cannot open the state file 'missing/state.db': No such file"));
}

TEST_F(Changes, ADamagedFileIsRefusedOrHasItsWholeState) {
  add(5L);
  const std::string sound = content_of("state.db");
  int refused = 0;
  const auto expect_refused_or_whole = [&](const std::string& bytes) {
    folder.write("state.db", bytes);
    folder.write("out", "5\n");
    folder.remove("state.db-wal");
    try {
      EXPECT_EQ(add(1L), 6);
    } catch (const Error& error) {
      EXPECT_THAT(error.what(), ::testing::ContainsRegex("damaged|has format|cannot (open|write)"));
      ++refused;
    }
  };
  for (std::size_t at = 0; at < sound.size(); at += at < 100 || sound[at] != 0 ? 1 : 7) {
    std::string bytes = sound;
    bytes[at] = static_cast<char>(bytes[at] ^ 4);
    if (sound[at] != 0 || at < 100) expect_refused_or_whole(bytes);
  }
  for (const std::size_t size : {std::size_t{50}, sound.size() / 2, sound.size() - 1})
    expect_refused_or_whole(sound.substr(0, size));
  EXPECT_GT(refused, 100);
  for (const char* const sql : {"DROP TABLE piece", "DELETE FROM node WHERE name = 'out'", "DROP TABLE snapshot"}) {
    folder.write("state.db", sound);
    folder.remove("state.db-wal");
    run_sql(sql);
    EXPECT_THAT(refusal_without_change([] { add(1L); }), HasSubstr("is damaged"));
  }
}

TEST_F(Changes, AShorterOrOtherOutputFileIsRefused) {
  add(12345L);
  folder.write("out", "12");
  EXPECT_THAT(refusal_of([] { add(1L); }), HasSubstr("/out' has 2 bytes, but the snapshot has recorded 6"));
  EXPECT_EQ(content_of("out"), "12");
  folder.write("out", "other lines\n");
  EXPECT_THAT(refusal_without_change([] { add(1L); }), HasSubstr("is not the one that it has written"));
  EXPECT_EQ(add(1L, "total", {.forget = {"out"}}), 12346);
  EXPECT_EQ(content_of("out"), "1\n");
}

}  // namespace
}  // namespace penstock::persist_tests
