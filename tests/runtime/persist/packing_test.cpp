// Tests how the bytes of pages reach the state file: the order of rows, packed pieces, and the buffers below SQLite.
#include <sqlite3.h>
#include <sys/resource.h>

#include <csignal>
#include <map>
#include <random>

#include "runtime/persist/buffered_vfs.hpp"
#include "runtime/persist/piece_packing.hpp"
#include "runtime/persist/state_file.hpp"
#include "tests/runtime/persist/support.hpp"
#include "tests/support/in_child.hpp"

namespace penstock::persist_tests {
namespace {

using detail::PackingCode;

struct Packing : PersistCase {
  // Returns entries of one length, in which about each fourth byte differs from the entry before.
  std::string similar_entries(std::size_t length, std::size_t size) {
    std::string all = unpackable_text(size);
    for (std::size_t i = length; i < size; ++i) {
      if (random() % 4 != 0) all[i] = all[i - length];
    }
    return all;
  }

  // Returns how many of the keys below `count` are new.
  static std::size_t add_keys(std::int64_t count) {
    const Stream<std::int64_t> in;
    const auto unseen = in.unique().named("keys").sink_to_vector();
    const Persistence state = in.persist("state.db");
    for (std::int64_t key = 0; key < count; ++key) in.emit(key * key);
    state.save();
    return unseen.values().size();
  }

  std::mt19937_64 random{1};
  std::string buffer;
};

TEST_F(Packing, SimilarEntriesShrinkAndReturnWithEitherCode) {
  for (std::size_t length = 16; length < 256; ++length) {
    const std::string piece =
        similar_entries(length, length % 50 == 0 ? detail::kPagePieceBytes : 4096 + random() % 99);
    const std::string packed(detail::pack_piece(piece, buffer).value_or(piece));
    ASSERT_LT(packed.size(), piece.size() / 2) << length;
    ASSERT_TRUE(detail::pack_piece(piece, buffer, PackingCode::kPortable) == packed) << length;
    for (const PackingCode code : {PackingCode::kFastest, PackingCode::kPortable}) {
      std::string fresh;
      ASSERT_TRUE(detail::unpack_piece(packed, piece.size(), fresh, code) == piece) << length;
    }
  }
}

TEST_F(Packing, ShortOrRandomPiecesStayAsTheyAre) {
  EXPECT_FALSE(detail::pack_piece(std::string(100, 'x'), buffer));
  EXPECT_FALSE(detail::pack_piece(unpackable_text(detail::kPagePieceBytes), buffer));
}

TEST_F(Packing, AWrongSizeDistanceOrMaskIsDamage) {
  const std::string packed(detail::pack_piece(similar_entries(40, 5000), buffer).value_or(""));
  for (std::size_t size = 0; size < packed.size(); size += 7)
    EXPECT_THROW(detail::unpack_piece(packed.substr(0, size), 5000, buffer), detail::DamagedPages);
  for (const std::size_t size : {std::size_t{1}, std::size_t{47}, std::size_t{5001}, SIZE_MAX})
    EXPECT_THROW(detail::unpack_piece(packed, size, buffer), detail::DamagedPages);
  for (const std::size_t at : {0, 100}) {
    std::string changed = packed;
    changed.at(at) ^= 32;
    EXPECT_THROW(detail::unpack_piece(changed, 5000, buffer), detail::DamagedPages);
  }
}

TEST_F(Packing, ContinuesFromTheSampleOfFormat3) {
  if (const char* const to = std::getenv("PENSTOCK_WRITE_SAMPLE")) {
    add_keys(4100);
    std::filesystem::copy_file("state.db", std::string(to) + "/format_3_packed.db");
    GTEST_SKIP() << "wrote the sample";
  }
  std::filesystem::copy_file(PERSIST_SAMPLES "/format_3_packed.db", "state.db");
  EXPECT_EQ(add_keys(30'000), 25'900U);
  EXPECT_EQ(add_keys(30'001), 1U);
  EXPECT_LT(std::filesystem::file_size("state.db"), 30'000 * detail::kEntryHeadBytes);
}

TEST_F(Packing, ASnapshotOrASavepointSucceedsOnlyIfItsLastBytesFitOnTheDisk) {
  std::map<std::string, int> outcomes;
  for (rlim_t limit = 90'000; limit < 400'000; limit += 7000) {
    const InFolder own;
    const std::string outcome = in_child([&]() -> std::string {
      // The file is never closed, as after a kill.
      static detail::StateFile file("state.db");
      const detail::FileHeader header{{{3, "node", "kind", "", "", 0}}, {}};
      detail::SnapshotContent snapshot{std::vector<detail::NodeChanges>(1)};
      file.write(header, snapshot);
      std::signal(SIGXFSZ, SIG_IGN);
      const rlimit size{limit, limit};
      setrlimit(RLIMIT_FSIZE, &size);
      snapshot.nodes[0].state.bytes = unpackable_text(200'000);
      if (refusal_of([&] { file.write(header, snapshot); }).starts_with("cannot write")) return "neither";
      return refusal_of([&] { file.copy_to("copy.db"); }).starts_with("cannot write") ? "snapshot" : "both";
    });
    ++outcomes[outcome];
    EXPECT_EQ(detail::StateFile("state.db").read().number, outcome == "neither" ? 1U : 2U) << limit;
    EXPECT_EQ(detail::StateFile("copy.db").read().number, outcome == "both" ? 2U : 0U) << limit;
  }
  for (const char* const outcome : {"neither", "snapshot", "both"}) EXPECT_GT(outcomes[outcome], 0) << outcome;
}

// A savepoint gets its log with this snapshot, and the disk may be full at any step of that.
TEST_F(Packing, TheFirstSnapshotInASavepointSucceedsWhenTheDiskHasRoomAgain) {
  const detail::FileHeader header{{{3, "node", "kind", "", "", 0}}, {}};
  detail::SnapshotContent snapshot{std::vector<detail::NodeChanges>(1)};
  for (const rlim_t full : {0, 100, 1000, 5000, 20'000, 100'000}) {
    const InFolder own;
    snapshot.nodes[0].state.bytes = "small";
    {
      detail::StateFile file("state.db");
      file.write(header, snapshot);
      file.copy_to("copy.db");
    }
    snapshot.nodes[0].state.bytes = unpackable_text(200'000);
    const std::string outcomes = in_child([&] {
      detail::StateFile file("copy.db");
      file.read();
      std::signal(SIGXFSZ, SIG_IGN);
      std::string words;
      for (const rlim_t limit : {full, full, RLIM_INFINITY}) {
        const rlimit size{limit, RLIM_INFINITY};
        setrlimit(RLIMIT_FSIZE, &size);
        words += refusal_of([&] { file.write(header, snapshot); }).starts_with("cannot write") ? "failed " : "written";
      }
      return words;
    });
    EXPECT_EQ(outcomes, "failed failed written") << full;
    EXPECT_EQ(detail::StateFile("copy.db").read().number, 2U) << full;
  }
}

TEST_F(Packing, ASnapshotThatExceedsTheCacheSucceedsWhenTheDiskHasRoomAgain) {
  const std::string bytes = unpackable_text(6'000'000);
  const std::string refusals = in_child([&] {
    static detail::StateFile file("state.db");
    const detail::FileHeader header{{{3, "node", "kind", "", "", 0}}, {}};
    detail::SnapshotContent snapshot{std::vector<detail::NodeChanges>(1)};
    file.write(header, snapshot);
    std::signal(SIGXFSZ, SIG_IGN);
    snapshot.nodes[0].state.bytes = bytes;
    std::string failed;
    for (const rlim_t limit : {rlim_t{1'000'000}, rlim_t{5'000'000}, RLIM_INFINITY}) {
      const rlimit size{limit, RLIM_INFINITY};
      setrlimit(RLIMIT_FSIZE, &size);
      failed += refusal_of([&] { file.write(header, snapshot); }).starts_with("cannot write") ? 'y' : 'n';
    }
    return failed;
  });
  EXPECT_EQ(refusals, "yyn");
  EXPECT_TRUE(detail::StateFile("state.db").read().nodes.at(0).state == bytes);
}

TEST_F(Packing, ABufferedFileReturnsItsLatestBytesAndHasThemAfterASync) {
  sqlite3* database = nullptr;
  const absl::Cleanup close = [&] { sqlite3_close(database); };
  ASSERT_EQ(sqlite3_open_v2("file", &database, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, detail::buffered_vfs()),
            SQLITE_OK);
  sqlite3_file* file = nullptr;
  sqlite3_file_control(database, "main", SQLITE_FCNTL_FILE_POINTER, static_cast<void*>(&file));
  const std::string noise = unpackable_text(100'000);
  std::string expected;
  for (int step = 1; step <= 600; ++step) {
    const bool writes = random() % 2 == 0;
    const auto size = static_cast<int>(1 + random() % 30'000);
    auto at = static_cast<sqlite3_int64>(random() % (expected.size() + 1));
    for (std::uint64_t calls = random() % 12; calls > 0; --calls, at += size) {
      std::string bytes = noise.substr(random() % 70'000, size);
      if (writes) {
        ASSERT_EQ(file->pMethods->xWrite(file, bytes.data(), size, at), SQLITE_OK);
        expected.replace(at, size, bytes);
      } else if (at + size <= std::ssize(expected)) {
        ASSERT_EQ(file->pMethods->xRead(file, bytes.data(), size, at), SQLITE_OK);
        ASSERT_TRUE(bytes == expected.substr(at, size)) << step;
      } else {
        ASSERT_EQ(file->pMethods->xRead(file, bytes.data(), size, at), SQLITE_IOERR_SHORT_READ);
      }
    }
    if (step % 100 != 0) continue;
    ASSERT_EQ(file->pMethods->xSync(file, SQLITE_SYNC_NORMAL), SQLITE_OK);
    ASSERT_TRUE(content_of("file") == expected) << step;
  }
}

TEST_F(Packing, NearlySortedRowsKeepTheLastChangeOfEachKey) {
  using Turns = std::vector<std::pair<std::uint64_t, std::uint64_t>>;
  for (int round = 0; round < 1000; ++round) {
    detail::NodeChanges node;
    std::map<std::uint64_t, std::uint64_t> expected;
    for (std::uint64_t turn = 1; turn < 30; ++turn) {
      const std::uint64_t key = turn + (random() % 15 == 0 ? random() % 9 : 4);
      node.add_row({key, expected[key] = turn, ""});
    }
    node.finish();
    Turns found;
    found.reserve(node.rows.size());
    for (const detail::RowChange& row : node.rows) found.emplace_back(row.key, row.turn);
    ASSERT_EQ(found, Turns(expected.begin(), expected.end()));
  }
}

}  // namespace
}  // namespace penstock::persist_tests
