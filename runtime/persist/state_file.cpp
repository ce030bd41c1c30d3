// Writes the snapshots of persist() to a SQLite file, each in one transaction, and checks them when it reads them back.
//
// The table `snapshot` has one row with the number of the last snapshot, and `node` has a row for each stored node.
// `piece` has the rows of the nodes with keys, in pages, so that a snapshot writes only the keys that have changed.
#include "runtime/persist/state_file.hpp"

#include <fcntl.h>

#include <algorithm>
#include <filesystem>
#include <new>
#include <system_error>
#include <utility>

#include "penstock/log.hpp"
#include "runtime/codec/checksum.hpp"
#include "runtime/persist/file_pages.hpp"
#include "runtime/state/output_position.hpp"

namespace penstock::detail {
namespace {

constexpr const char* kTables =
    "CREATE TABLE snapshot(number INTEGER, taken_at INTEGER, nodes INTEGER, checksum INTEGER, pieces INTEGER);"
    "CREATE TABLE node(id INTEGER PRIMARY KEY, name TEXT, kind TEXT, signature TEXT, recorded_signature TEXT,"
    " flags INTEGER, position TEXT, keys INTEGER, checksum INTEGER, watermarks BLOB, recorded BLOB, state BLOB);";

std::uint32_t checksum_of_node(const FileNodeHeader& header, std::string_view position, std::uint64_t keys,
                               std::string_view watermarks, std::string_view recorded, std::string_view state) {
  Checksum sum;
  sum.add(header.id)
      .add(header.name)
      .add(header.kind)
      .add(header.signature)
      .add(header.recorded_signature)
      .add(header.flags);
  return sum.add(position).add(keys).add(watermarks).add(recorded).add(state).value();
}

void write_node(Statement& put, const FileNodeHeader& header, const NodeChanges& node) {
  put.add(header.id)
      .add_text(header.name)
      .add_text(header.kind)
      .add_text(header.signature)
      .add_text(header.recorded_signature);
  put.add(header.flags).add_text(node.position).add(node.keys);
  put.add(checksum_of_node(header, node.position, node.keys, node.watermarks, node.recorded.bytes, node.state.bytes));
  put.add_bytes(node.watermarks).add_bytes(node.recorded.bytes).add_bytes(node.state.bytes).run();
}

}  // namespace

StateFile::StateFile(const std::string& path, const std::string& shown)
    : path_(path), shown_(shown.empty() ? path : shown) {
  try {
    open();
  } catch (const DatabaseError& error) {
    refuse(error);
  }
}

void StateFile::open() {
  const auto [application, format] = open_locked(path_, claim_, database_);
  is_new_ = application == 0;
  if (application == kResultsApplication)
    throw Error("'" + shown_ + "' has the saved results of a client. Give the stream a state file of its own");
  if (!is_new_) format_ = format;
  if (format <= kStateFormat) return;
  throw Error("the state file '" + shown_ + "' has format " + std::to_string(format) +
              ", but this program reads only formats up to " + std::to_string(kStateFormat) +
              ". Use a newer version of Penstock, or an older savepoint");
}

void StateFile::refuse(const DatabaseError& error) const {
  switch (error.kind()) {
    case DatabaseError::Kind::kBusy:
      throw Error(
          "the state file '" + shown_ +
          "' is in use by another program. End that program, or give this one its own state file and its own output");
    case DatabaseError::Kind::kForeign:
      throw Error("'" + shown_ +
                  "' is not a state file of Penstock, or it is damaged. Check the path, or use a savepoint. To start "
                  "from the beginning, use another path and remove the output files");
    case DatabaseError::Kind::kDamaged:
      throw Error("the state file '" + shown_ + "' is damaged: " + error.what() +
                  ". Use a savepoint. To start from the beginning, remove it, '" + shown_ +
                  "-wal' and the output files");
    case DatabaseError::Kind::kNoMemory:
      throw std::bad_alloc();
    default:
      throw Error("cannot open the state file '" + shown_ + "': " + error.what());
  }
}

void StateFile::explain_errors_of(absl::FunctionRef<void()> read) const {
  try {
    read();
  } catch (const DamagedPages& damage) {
    refuse(DatabaseError(DatabaseError::Kind::kDamaged, damage.what()));
  } catch (const DatabaseError& error) {
    refuse(error.kind() == DatabaseError::Kind::kOther ? DatabaseError(DatabaseError::Kind::kDamaged, error.what())
                                                       : error);
  }
}

StoredState StateFile::read_state(bool needs_all_rows) {
  StoredState state;
  if (is_new_) return state;
  explain_errors_of([&] {
    const std::string rows = format_ == 1 ? "'entry'" : "'piece'";
    const std::string count = "SELECT count(*) FROM sqlite_master WHERE name IN ('snapshot', 'node', " + rows + ")";
    require_sound_pages(database_->number(count.c_str()) == 3, "a table is missing");
    Statement check = database_->prepare("PRAGMA quick_check(1)");
    const bool is_sound = check.next() && check.bytes(0) == "ok";
    // The check reports a page that it cannot read as damage. An ordinary query fails with the true cause.
    read_nodes_and_rows(state, needs_all_rows ? SIZE_MAX : 0);
    require_sound_pages(is_sound, "its pages do not fit together");
    read_shard(state);
  });
  number_ = state.number;
  return state;
}

std::string StateFile::fetch_page(std::uint64_t number) {
  std::string content;
  explain_errors_of([&] {
    FilePieces table(*database_, format_ == 2);
    content = StatePages::read_page(table, number);
  });
  return content;
}

void StateFile::read_nodes_and_rows(StoredState& state, std::size_t kept_bytes) {
  knows_pages_ = false;
  const std::uint64_t pieces = read_nodes(state);
  if (format_ == 1) return read_entry_table(*database_, state);
  FilePieces table(*database_, format_ == 2);
  pages_.read(table, state, kept_bytes,
              [](std::string_view /*page_zero*/) { throw DamagedPages("a node is missing"); });
  require_sound_pages(pages_.pieces() == pieces, "a page is missing");
  knows_pages_ = true;
}

std::uint64_t StateFile::read_nodes(StoredState& state) {
  Statement snapshot =
      database_->prepare(format_ == 1 ? "SELECT number, taken_at, nodes, checksum, 0 FROM snapshot"
                                      : "SELECT number, taken_at, nodes, checksum, pieces FROM snapshot");
  require_sound_pages(snapshot.next(), "its snapshot has a wrong checksum");
  Checksum sum = Checksum().add(snapshot.number(0)).add(snapshot.number(1)).add(snapshot.number(2));
  if (format_ > 1) sum.add(snapshot.number(4));
  require_sound_pages(snapshot.number(3) == sum.value(), "its snapshot has a wrong checksum");
  state.number = snapshot.number(0);
  state.taken_at =
      std::chrono::system_clock::time_point(std::chrono::nanoseconds(static_cast<std::int64_t>(snapshot.number(1))));
  Statement row = database_->prepare(
      "SELECT id, name, kind, signature, recorded_signature, flags, position, keys, checksum, watermarks, recorded, "
      "state FROM node ORDER BY id");
  while (row.next()) {
    const auto text = [&row](int column) { return std::string(row.bytes(column)); };
    StoredNode& node = state.nodes.emplace_back();
    node.header = {row.number(0), text(1), text(2), text(3), text(4), row.number(5)};
    node.position = text(6);
    node.keys = row.number(7);
    node.watermarks = text(9);
    node.recorded = text(10);
    node.state = text(11);
    require_sound_pages(row.number(8) == checksum_of_node(node.header, node.position, node.keys, node.watermarks,
                                                          node.recorded, node.state),
                        "a node has a wrong checksum");
  }
  require_sound_pages(state.nodes.size() == snapshot.number(2), "a node is missing");
  return snapshot.number(4);
}

// Only the state of one of several shards has the table `shard`.
void StateFile::read_shard(StoredState& state) {
  if (database_->number("SELECT count(*) FROM sqlite_master WHERE name = 'shard'") == 0) return;
  Statement row = database_->prepare("SELECT shard, shards, checksum FROM shard");
  require_sound_pages(row.next() && row.number(2) == Checksum().add(row.number(0)).add(row.number(1)).value(),
                      "its shard has a wrong checksum");
  state.shard = {row.number(0), row.number(1)};
}

void StateFile::check_owned() {
  if (is_deleted(claim_.file())) throw Unavailable("the state file '" + shown_ + "' was deleted");
}

void StateFile::commit(const FileHeader& header, const SnapshotContent& snapshot,
                       const std::vector<std::size_t>& stored) {
  try {
    if (!is_adopted_) {
      database_->run(kEndLog);  // A savepoint has no log, and SQLite refuses this right after it has got one.
      database_->run(kSettingsForWriting);
      database_->adopt();
    }
    write_all(header, snapshot, stored);
    // Otherwise the tables may be only in the log, and the file alone would look like a new one.
    if (!is_adopted_) database_->run(kTruncateLog);
  } catch (const DatabaseError& error) {
    database_->roll_back();
    throw Unavailable("cannot write a snapshot to '" + shown_ + "': " + error.what());
  } catch (const DamagedPages& damage) {
    database_->roll_back();
    refuse(DatabaseError(DatabaseError::Kind::kDamaged, damage.what()));
  } catch (...) {
    database_->roll_back();
    throw;
  }
  if (std::exchange(is_new_, false)) sync_folder_of(path_);
  is_adopted_ = true;
  shrink();
}

// Shrinking costs as much as the pages that are in use, so it waits until these are fewer than the free ones.
void StateFile::shrink() {
  constexpr std::uint64_t kLeastFreeBytes = std::uint64_t{1} << 20;
  try {
    const std::uint64_t free = database_->number("PRAGMA freelist_count") * database_->number("PRAGMA page_size");
    // After a failure, it tries again only when the free space has doubled. The member stays set if VACUUM throws.
    if (free < kLeastFreeBytes + 2 * free_after_failure_ || 2 * free < size()) return;
    free_after_failure_ = free;
    vacuum(*database_);
    free_after_failure_ = 0;
  } catch (const DatabaseError& error) {
    log(LogLevel::kWarning, "persist", "cannot shrink the state file '" + shown_ + "': " + error.what());
  }
}

// Writes one snapshot in one transaction. `stored` has the indices of the nodes that the file keeps.
void StateFile::write_all(const FileHeader& header, const SnapshotContent& snapshot,
                          const std::vector<std::size_t>& stored) {
  Database& database = *database_;
  database.run("BEGIN");
  const std::string set_format = "PRAGMA user_version = " + std::to_string(kStateFormat) + ";";
  if (is_new_) {
    pages_ = {};
    database.run("PRAGMA application_id = " + std::to_string(kStateApplication) + ";" + set_format + kTables +
                 FilePieces::kCreateTable);
  } else if (format_ == 1) {
    // The conversion is part of this transaction, so a kill leaves the whole file in one of the two formats.
    pages_ = {};
    convert_entry_table(database, pages_);
    database.run(set_format + "ALTER TABLE snapshot ADD COLUMN pieces INTEGER");
  } else if (!knows_pages_) {
    StoredState unused;
    read_nodes_and_rows(unused, 0);
  }
  if (format_ == 2) database.run(set_format + FilePieces::kConvertFormat2);
  knows_pages_ = false;
  if (const std::size_t index = header.shard.index, count = header.shard.count; is_new_ && count > 1) {
    database.run("CREATE TABLE shard(shard INTEGER, shards INTEGER, checksum INTEGER)");
    database.prepare("INSERT INTO shard VALUES(?, ?, ?)")
        .add(index)
        .add(count)
        .add(Checksum().add(index).add(count).value())
        .run();
  }
  // Only the first commit of a run deletes the nodes that the program has dropped.
  for (const std::uint64_t id : is_adopted_ ? std::vector<std::uint64_t>() : header.dropped)
    database.prepare("DELETE FROM node WHERE id = ?").add(id).run();

  Statement put_node = database.prepare("REPLACE INTO node VALUES(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
  for (const std::size_t i : stored) write_node(put_node, header.nodes[i], snapshot.nodes[i]);
  FilePieces table(database);
  pages_.write(table, header, snapshot, stored);

  const auto time = static_cast<std::uint64_t>(std::chrono::nanoseconds(snapshot.taken_at.time_since_epoch()).count());
  const std::uint64_t pieces = pages_.pieces();
  database.prepare("REPLACE INTO snapshot(rowid, number, taken_at, nodes, pieces, checksum) VALUES(1, ?, ?, ?, ?, ?)")
      .add(number_ + 1)
      .add(time)
      .add(stored.size())
      .add(pieces)
      .add(Checksum().add(number_ + 1).add(time).add(stored.size()).add(pieces).value())
      .run();
  database.run("COMMIT");
  format_ = kStateFormat;
  knows_pages_ = true;
}

void StateFile::copy_to(const std::string& path) {
  if (std::error_code error; std::filesystem::equivalent(path, path_, error))
    throw Error("copy_to(): '" + path + "' is the state file itself");
  replace(path, [this](const std::string& to) { database_->prepare("VACUUM INTO ?").add_text(to).run(); });
}

void StateFile::replace(const std::string& path, const std::function<void(const std::string&)>& write) {
  const std::string partial = std::filesystem::absolute(path + ".partial");
  std::error_code error;
  // SQLite takes a device such as /dev/null for an empty database, and root could replace it.
  if (std::filesystem::is_other(path, error)) throw Error("cannot write '" + path + "': it is not a regular file");
  // Opening an existing file refuses it unless it is a state file that is not in use.
  if (std::filesystem::exists(path, error)) static_cast<void>(StateFile(path));
  std::filesystem::remove(partial, error);
  try {
    DiskFile(partial, O_WRONLY | O_CREAT | O_EXCL, kPrivateMode).close();  // SQLite would let all users read it
    write(partial);
    DiskFile(partial, O_RDONLY).sync();
    // SQLite would apply the old log to the new file.
    std::filesystem::remove(path + "-wal");
    std::filesystem::rename(partial, path);
  } catch (const std::runtime_error& failure) {
    std::filesystem::remove(partial, error);
    throw Error("cannot write '" + path + "': " + failure.what());
  }
  sync_folder_of(path);
}

std::uint64_t StateFile::size() const {
  return database_->number("PRAGMA page_count") * database_->number("PRAGMA page_size");
}

}  // namespace penstock::detail
