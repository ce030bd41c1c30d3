// Tests the pages of the state file: their contents, their damage, the conversion of formats, and early snapshots.
#include <sqlite3.h>
#include <sys/resource.h>

#include <csignal>
#include <map>
#include <numeric>
#include <random>
#include <set>

#include "runtime/persist/state_file.hpp"
#include "runtime/persist/state_summary.hpp"
#include "runtime/state/store_link.hpp"
#include "tests/runtime/persist/steps.hpp"
#include "tests/support/in_child.hpp"

namespace penstock::persist_tests {
namespace {

using ::testing::HasSubstr;

struct Pages : PersistCase {
  // Each key has its turn and its value.
  using Rows = std::map<std::uint64_t, std::pair<std::uint64_t, std::string>>;
  static constexpr std::uint64_t kKeys = 3 * detail::kPageSlots;

  // Changes or erases random rows in one snapshot.
  void change_rows(detail::StateFile& file, std::size_t count) {
    detail::SnapshotContent snapshot;
    detail::NodeChanges& node = snapshot.nodes.emplace_back();
    const std::uint64_t erased_of_four = random() % 4;
    for (; count > 0; --count) {
      const std::uint64_t key = 1 + random() % (kKeys - 1);
      const std::string value(random() % 2000 == 0 ? 100'000 : random() % 20, static_cast<char>(random()));
      const bool is_erased = random() % 4 < erased_of_four;
      node.add_row({key, is_erased ? 0 : ++turn, is_erased ? std::string_view() : value});
      if (is_erased) {
        expected.erase(key);
      } else {
        expected[key] = {turn, value};
      }
    }
    node.keys = expected.size();
    node.finish();
    file.write({{{3, "node", "kind", "", "", 0}}, {}}, snapshot);
  }

  static Rows rows_in(const std::string& path) {
    Rows rows;
    const detail::StoredState stored = detail::StateFile(path).read();
    for (const detail::StoredNode& node : stored.nodes) {
      for (const detail::LoadedRow& row : node.rows.all())
        rows[(node.header.id << detail::kKeyBits) + row.key] = {row.turn, std::string(row.value)};
    }
    return rows;
  }

  // Writes the last snapshot again, as the first one of a run does.
  static void write_again(const std::string& path) {
    detail::StateFile file(path);
    detail::FileHeader header;
    detail::SnapshotContent snapshot;
    for (const detail::StoredNode& from : file.read_lazily().nodes) {
      header.nodes.push_back(from.header);
      snapshot.nodes.emplace_back().keys = from.keys;
    }
    file.write(header, snapshot);
  }

  std::mt19937_64 random{1};
  Rows expected;
  std::uint64_t turn = 0;
};

TEST_F(Pages, ARestartVisitsTheRowsThatWereWrittenInTheOrderOfTheirTurns) {
  for (int run = 0; run < 5; ++run) {
    detail::StateFile file("state.db");
    Rows found;
    std::uint64_t last_turn = 0;
    for (const detail::StoredNode& node : file.read_lazily().nodes) {
      node.rows.visit_in_turn(
          0, kKeys, [](std::span<const detail::LoadedRow> /*page*/) {},
          [&](const detail::LoadedRow& row) {
            EXPECT_LT(std::exchange(last_turn, row.turn), row.turn);
            found[row.key] = {row.turn, std::string(row.value)};
          });
    }
    ASSERT_TRUE(found == expected) << run;
    for (int step = 0; step < 12; ++step) change_rows(file, step % 4 == 0 ? 5000 : random() % 50);
  }
  EXPECT_GT(expected.size(), 1000U);
}

TEST_F(Pages, ARestartHasOnlyThePagesInMemoryWhoseTurnHasCome) {
  detail::StoredRows rows;
  std::vector<std::string> contents(3);
  for (std::uint64_t page = 0; page < 3; ++page) {
    for (std::uint64_t slot = 1; slot < 3; ++slot)
      detail::add_page_entry(contents[page], {slot, 10 * (2 - page) + slot, "value"});
    rows.add_page(detail::present_rows(page, contents[page]), "");
  }
  std::string steps;
  rows.fetch_with([&](std::uint64_t page) {
    steps += "page " + std::to_string(page) + ": ";
    return contents.at(page);
  });
  rows.visit_in_turn(
      0, kKeys, [](std::span<const detail::LoadedRow> /*page*/) {},
      [&](const detail::LoadedRow& row) { steps += std::to_string(row.turn) + " "; });
  EXPECT_EQ(steps, "page 2: 1 2 page 1: 11 12 page 0: 21 22 ");
}

TEST_F(Pages, AMissingOrChangedPieceIsRefused) {
  {
    detail::StateFile file("state.db");
    for (const std::size_t count : {3000, 10, 10}) change_rows(file, count);
  }
  const std::string sound = content_of("state.db");
  for (const char* const sql :
       {"DELETE FROM piece", "DELETE FROM piece WHERE rowid = 1",
        "DELETE FROM piece WHERE rowid = (SELECT max(rowid) FROM piece)",
        "UPDATE piece SET bytes = substr(bytes, 2) WHERE rowid = 1", "UPDATE piece SET unpacked = unpacked + 1",
        "UPDATE snapshot SET pieces = pieces - 1"}) {
    folder.write("state.db", sound);
    sqlite3* database = nullptr;
    sqlite3_open("state.db", &database);
    EXPECT_EQ(sqlite3_exec(database, sql, nullptr, nullptr, nullptr), SQLITE_OK);
    sqlite3_close(database);
    EXPECT_THAT(refusal_of([] { detail::StateFile("state.db").read_lazily(); }), HasSubstr("is damaged")) << sql;
  }
}

struct OldPages : Pages, ::testing::WithParamInterface<std::uint64_t> {};

// The limit on the size of files kills the child at a write, to the log or later to the file itself.
TEST_P(OldPages, AKillDuringTheConversionLeavesAllRows) {
  const std::string sample = content_of(PERSIST_SAMPLES "/format_" + std::to_string(GetParam()) + "_states.db");
  folder.write("sample.db", sample);
  const Rows all = rows_in("sample.db");
  ASSERT_GT(all.size(), 20U);
  std::set<std::uint64_t> formats_after_kills;
  bool has_finished = false;
  for (rlim_t limit = 0; !has_finished; limit += 3000) {
    const std::string path = std::to_string(limit) + ".db";
    folder.write(path, sample);
    has_finished = "done" == in_child([&] {
                     std::signal(SIGXFSZ, [](int) { _exit(1); });
                     const rlimit size{limit, limit};
                     setrlimit(RLIMIT_FSIZE, &size);
                     write_again(path);
                     return "done";
                   });
    if (!has_finished) formats_after_kills.insert(detail::summary_of_state_file(path).format);
    ASSERT_TRUE(rows_in(path) == all) << limit;
    write_again(path);
    ASSERT_TRUE(rows_in(path) == all) << limit;
    ASSERT_EQ(detail::summary_of_state_file(path).format, 3U);
    ASSERT_LT(limit, 10 * sample.size());
  }
  EXPECT_EQ(formats_after_kills, (std::set<std::uint64_t>{GetParam(), 3}));
}
INSTANTIATE_TEST_SUITE_P(EachFormat, OldPages, ::testing::Values(1, 2));

TEST_F(Pages, ThousandsOfKeysKeepTheOrderOfTheirUse) {
  constexpr int kCount = 3000;
  for (int run = 0; run < 2; ++run) {
    const Stream<int> in;
    const auto passed = in.unique({.maxsize = kCount}).named("keys").sink_to_vector();
    const Persistence state = in.persist("state.db");
    if (run == 0) {
      for (int key = 0; key < kCount; ++key) in.emit(key);
      state.save();
      for (int key = kCount - 1; key >= 0; --key) in.emit(key);
      state.save();
      continue;
    }
    const LoggedProblems log;
    for (const int key : {kCount, 0, kCount - 1}) in.emit(key);
    EXPECT_EQ(passed.values(), (std::vector{kCount, kCount - 1}));
  }
}

TEST_F(Pages, ManyChangedKeysBeginASnapshotBeforeItsTime) {
  VirtualLoop loop;
  const Stream<std::size_t> in(loop);
  in.map([](std::size_t count) {
      std::vector<std::size_t> keys(count);
      std::iota(keys.begin(), keys.end(), count);
      return keys;
    })
      .flatten()
      .unique()
      .named("keys");
  in.persist("state.db", {.every = 24h});
  for (const std::size_t count : {std::size_t{1000}, detail::kMostUnsavedRows}) {
    in.emit(count);
    loop.advance(1s);
    EXPECT_EQ(detail::summary_of_state_file("state.db").nodes.at(0).keys, count == 1000 ? 0 : 1000 + count);
  }
}

}  // namespace
}  // namespace penstock::persist_tests
