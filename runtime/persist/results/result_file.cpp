// Writes saved results in transactions, and checks each one when it is read.
//
// `function` has a row for each version of a saved() function, and `entry` has one for each result or snapshot. A large
// value is in the rows of `part`.
#include "runtime/persist/results/result_file.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <fstream>
#include <new>
#include <utility>

#include "penstock/log.hpp"
#include "runtime/codec/checksum.hpp"
#include "runtime/files/disk_file.hpp"

namespace penstock::detail {
namespace {

constexpr const char* kResultTables =
    "CREATE TABLE file(identity TEXT); INSERT INTO file VALUES(hex(randomblob(16)));"
    "CREATE TABLE function(id INTEGER PRIMARY KEY, name BLOB, code BLOB, setting BLOB, run INTEGER);"
    "CREATE TABLE forgotten(name BLOB);"
    "CREATE TABLE entry(id INTEGER PRIMARY KEY, function INTEGER, key BLOB, is_snapshot INTEGER, size INTEGER,"
    " checksum INTEGER, digest BLOB, value BLOB);"
    "CREATE TABLE part(id INTEGER PRIMARY KEY, checksum INTEGER, bytes BLOB);";

// A version is old if a later run has used its name, but not this version.
constexpr const char* kIsOldVersion = "run < (SELECT max(run) FROM function AS other WHERE other.name = function.name)";

constexpr std::size_t kBytesOfPart = std::size_t{1} << 20U;
// The parts of an entry have neighbouring ids, which begin at this multiple of its own.
constexpr std::uint64_t kPartsOfEntry = std::uint64_t{1} << 24U;

std::uint64_t prefix_of_key(std::string_view key) {
  std::uint64_t prefix = 0;
  std::copy_n(key.data(), std::min(key.size(), sizeof prefix), reinterpret_cast<char*>(&prefix));
  return prefix;
}

std::uint64_t checksum_of_entry(std::string_view key, bool is_snapshot, const ResultStore::Entry& entry) {
  return Checksum()
      .add(entry.id)
      .add(key)
      .add(is_snapshot ? 1 : 0)
      .add(entry.size)
      .add(entry.digest)
      .add(entry.value)
      .all_bits();
}

}  // namespace

template <class Change>
void ResultFile::transact(Change change) {
  try {
    database_->run("BEGIN");
    change();
    database_->run("COMMIT");
  } catch (...) {
    database_->roll_back();
    throw;
  }
}

ResultFile::ResultFile(const std::string& path, const std::string& shown)
    : path_(path), shown_(shown.empty() ? path : shown) {
  const MutexLock lock(file_mutex_);
  try {
    const auto [application, format] = open_locked(path_, claim_, database_);
    if (application == kStateApplication)
      throw Error("'" + shown_ + "' is the state file of a stream. Give Client::persist() a file of its own");
    if (format > kResultsFormat) {
      throw Error("the result file '" + shown_ + "' has format " + std::to_string(format) +
                  ", but this program reads only formats up to " + std::to_string(kResultsFormat) +
                  ". Use a newer version of Penstock");
    }
    database_->run(kSettingsForWriting);
    database_->adopt();
    if (application != 0) return;
    transact([&] {
      database_->run("PRAGMA application_id = " + std::to_string(kResultsApplication) +
                     "; PRAGMA user_version = " + std::to_string(kResultsFormat) + ";" + kResultTables);
    });
    // is_at() does not look into the log.
    database_->run(kTruncateLog);
    sync_folder_of(path_);
  } catch (const DatabaseError& error) {
    refuse("open", error);
  }
}

bool ResultFile::is_at(const std::string& path) {
  constexpr std::streamoff kPlaceOfApplication = 68;
  std::array<char, 4> application{};
  std::ifstream(path, std::ios::binary).seekg(kPlaceOfApplication).read(application.data(), application.size());
  return std::string_view(application.data(), application.size()) == "PenR";
}

void ResultFile::refuse(const char* action, const DatabaseError& error) const {
  switch (error.kind()) {
    case DatabaseError::Kind::kBusy:
      throw ResultFileInUse("the result file '" + shown_ +
                            "' is in use by another program. End that program, or give this one its own file");
    case DatabaseError::Kind::kForeign:
      throw Error("'" + shown_ + "' is not a result file of Penstock, or it is damaged. Check the path");
    case DatabaseError::Kind::kNoMemory:
      throw std::bad_alloc();
    case DatabaseError::Kind::kSystem:
      throw Unavailable("cannot " + std::string(action) + " the result file '" + shown_ + "': " + error.what());
    default:
      throw Error("the result file '" + shown_ + "' is damaged: " + error.what() +
                  ". Use a backup. To compute all results again, remove it and '" + shown_ + "-wal'");
  }
}

// ---- whole functions ----------------------------------------------------------------------------

// `condition` is about a row of `function`, and may have a parameter for the name.
void ResultFile::delete_versions(const std::string& condition, const std::optional<std::string>& name) {
  const std::string entries = "FROM entry WHERE function IN (SELECT id FROM function WHERE " + condition + ")";
  const auto prepare = [&](const std::string& sql) {
    Statement statement = database_->prepare(sql.c_str());
    if (name) statement.add_bytes(*name);
    return statement;
  };
  Statement large = prepare("SELECT id " + entries + " AND size > " + std::to_string(kLargestInEntry));
  Statement parts = database_->prepare("DELETE FROM part WHERE id >= ? AND id < ?");
  while (large.next()) parts.add(large.number(0) * kPartsOfEntry).add((large.number(0) + 1) * kPartsOfEntry).run();
  prepare("DELETE " + entries).run();
  prepare("DELETE FROM function WHERE " + condition).run();
}

void ResultFile::begin_run(const std::vector<std::string>& forget, bool starts_afresh) {
  const MutexLock lock(file_mutex_);
  try {
    transact([&]() PENSTOCK_REQUIRES(file_mutex_) {
      if (starts_afresh) database_->run("DELETE FROM part; DELETE FROM entry; DELETE FROM function");
      // A sweep that is killed and started again keeps what it has computed since it forgot a name.
      for (const std::string& name : forget) delete_versions("name = ? AND name NOT IN forgotten", name);
      database_->run("DELETE FROM forgotten WHERE 1");
      for (const std::string& name : forget)
        database_->prepare("INSERT INTO forgotten VALUES(?)").add_bytes(name).run();
    });
    load();
  } catch (const DatabaseError& error) {
    refuse("open", error);
  }
}

void ResultFile::load() {
  if (Statement file = database_->prepare("SELECT identity FROM file"); file.next()) identity_ = file.bytes(0);
  run_ = database_->number("SELECT max(run) FROM function") + 1;
  last_entry_ = database_->number("SELECT max(id) FROM entry");
  get_entry_ = database_->prepare("SELECT key, size, checksum, digest, value FROM entry WHERE id = ?");
  const MutexLock lock(mutex_);
  for (Statement row = database_->prepare("SELECT id, name, code, setting FROM function ORDER BY id"); row.next();)
    versions_.push_back(
        {row.number(0), std::string(row.bytes(1)), std::string(row.bytes(2)), std::string(row.bytes(3))});
  for (Statement row = database_->prepare("SELECT id, key, is_snapshot FROM entry ORDER BY id"); row.next();)
    places_[prefix_of_key(row.bytes(1))] = {row.number(0), row.number(2) != 0};
}

ResultStore::Function ResultFile::use(const std::string& name, const std::string& code, const std::string& setting) {
  const MutexLock lock(mutex_);
  bool has_name = false;
  bool has_code = false;
  bool has_used_name = false;
  Version* same = nullptr;
  for (Version& version : versions_) {
    if (version.name != name) continue;
    has_name = true;
    has_code = has_code || version.code == code;
    has_used_name = has_used_name || version.is_used;
    if (version.code == code && version.setting == setting) same = &version;
  }
  const bool has_changed = has_name && !has_used_name && same == nullptr;
  if (same == nullptr)
    same = &versions_.emplace_back(Version{versions_.empty() ? 1 : versions_.back().id + 1, name, code, setting});
  if (!std::exchange(same->is_used, true)) unwritten_.push_back(*same);
  return {same->id, has_changed && !has_code, has_changed && has_code};
}

ResultsSummary ResultFile::summary() const {
  const MutexLock lock(file_mutex_);
  try {
    ResultsSummary summary{
        kResultsFormat, database_->number("PRAGMA page_count") * database_->number("PRAGMA page_size"), {}};
    const std::string query =
        "SELECT name, " + std::string(kIsOldVersion) +
        ", is_snapshot, entries, bytes FROM function JOIN (SELECT function AS owner, is_snapshot,"
        " count(*) AS entries, sum(size) AS bytes FROM entry GROUP BY 1, 2) ON owner = id ORDER BY name";
    for (Statement row = database_->prepare(query.c_str()); row.next();) {
      if (summary.names.empty() || summary.names.back().name != row.bytes(0))
        summary.names.push_back({std::string(row.bytes(0))});
      ResultsSummary::Name& name = summary.names.back();
      ResultsSummary::Count& count = row.number(1) != 0 ? name.old : row.number(2) != 0 ? name.snapshots : name.results;
      count.entries += row.number(3);
      count.bytes += row.number(4);
    }
    return summary;
  } catch (const DatabaseError& error) {
    refuse("read", error);
  }
}

void ResultFile::remove(const std::optional<std::string>& name) {
  const MutexLock lock(file_mutex_);
  try {
    transact([&]() PENSTOCK_REQUIRES(file_mutex_) { delete_versions(name ? "name = ?" : kIsOldVersion, name); });
    if (database_->number("PRAGMA freelist_count") > 0) vacuum(*database_);
  } catch (const DatabaseError& error) {
    refuse("shrink", error);
  }
}

// ---- entries ------------------------------------------------------------------------------------

ResultFile::Place ResultFile::place_of(std::uint64_t prefix) const {
  const MutexLock lock(mutex_);
  const auto found = places_.find(prefix);
  return found == places_.end() ? Place() : found->second;
}

void ResultFile::delete_entry(std::uint64_t id) {
  database_->prepare("DELETE FROM part WHERE id >= ? AND id < ?")
      .add(id * kPartsOfEntry)
      .add((id + 1) * kPartsOfEntry)
      .run();
  database_->prepare("DELETE FROM entry WHERE id = ?").add(id).run();
}

void ResultFile::drop_damaged(std::uint64_t id) {
  {
    const MutexLock lock(mutex_);
    std::erase_if(places_, [id](const auto& place) { return place.second.id == id; });
  }
  transact([&]() PENSTOCK_REQUIRES(file_mutex_) { delete_entry(id); });
}

std::optional<ResultStore::Entry> ResultFile::find(std::string_view key, bool is_snapshot) {
  const Place place = place_of(prefix_of_key(key));
  if (place.id == 0 || place.is_snapshot != is_snapshot) return std::nullopt;
  const MutexLock lock(file_mutex_);
  try {
    Statement& row = get_entry_->reset().add(place.id);
    if (!row.next()) return std::nullopt;  // A later write has just replaced this snapshot.
    Entry entry{place.id, row.number(1), std::string(row.bytes(4)), std::string(row.bytes(3))};
    const bool is_sound = row.number(2) == checksum_of_entry(row.bytes(0), is_snapshot, entry);
    const bool has_key = row.bytes(0) == key;
    row.reset();
    if (is_sound) return has_key ? std::optional(std::move(entry)) : std::nullopt;
    log(LogLevel::kWarning, "persist",
        "an entry of the result file '" + shown_ + "' is damaged, so its task runs again");
    drop_damaged(place.id);
    return std::nullopt;
  } catch (const DatabaseError& error) {
    refuse("read", error);
  }
}

std::string ResultFile::read(const Entry& entry) {
  if (entry.size <= kLargestInEntry) return entry.value;
  std::string value;
  value.reserve(entry.size);
  const MutexLock lock(file_mutex_);
  try {
    Statement row = database_->prepare("SELECT checksum, bytes FROM part WHERE id >= ? AND id < ? ORDER BY id");
    row.add(entry.id * kPartsOfEntry).add((entry.id + 1) * kPartsOfEntry);
    for (std::uint64_t id = entry.id * kPartsOfEntry; row.next(); ++id) {
      if (row.number(0) != Checksum().add(id).add(row.bytes(1)).all_bits()) break;
      value += row.bytes(1);
    }
    row.reset();
    if (value.size() == entry.size) return value;
    drop_damaged(entry.id);
  } catch (const DatabaseError& error) {
    refuse("read", error);
  }
  throw Error("a result in '" + shown_ +
              "' is damaged, and has been deleted. The next run of the program computes it again");
}

void ResultFile::insert(Write& write, Statement& put_entry) {
  const bool is_large = write.value.size() > kLargestInEntry;
  write.id = ++last_entry_;
  const Entry entry{write.id, write.value.size(), std::string(is_large ? "" : write.value), write.digest};
  put_entry.add(entry.id).add(write.function).add_bytes(write.key).add(write.is_snapshot ? 1 : 0).add(entry.size);
  put_entry.add(checksum_of_entry(write.key, write.is_snapshot, entry))
      .add_bytes(entry.digest)
      .add_bytes(entry.value)
      .run();
  if (!is_large) return;
  Statement put_part = database_->prepare("REPLACE INTO part VALUES(?, ?, ?)");
  for (std::size_t at = 0; at < write.value.size(); at += kBytesOfPart) {
    const std::uint64_t id = write.id * kPartsOfEntry + at / kBytesOfPart;
    const std::string_view bytes = write.value.substr(at, kBytesOfPart);
    put_part.add(id).add(Checksum().add(id).add(bytes).all_bits()).add_bytes(bytes).run();
  }
}

void ResultFile::write(std::span<Write> writes) {
  const MutexLock file_lock(file_mutex_);
  std::vector<Version> versions;
  {
    const MutexLock lock(mutex_);
    versions = unwritten_;
  }
  if (writes.empty() && versions.empty()) return;
  // find() must not see these before the commit.
  Places changes;
  try {
    transact([&]() PENSTOCK_REQUIRES(file_mutex_) {
      for (const Version& version : versions) {
        Statement put = database_->prepare("REPLACE INTO function VALUES(?, ?, ?, ?, ?)");
        put.add(version.id).add_bytes(version.name).add_bytes(version.code).add_bytes(version.setting).add(run_).run();
      }
      Statement put_entry = database_->prepare("INSERT INTO entry VALUES(?, ?, ?, ?, ?, ?, ?, ?)");
      for (Write& write : writes) {
        const std::uint64_t prefix = prefix_of_key(write.key);
        Place& place = changes.try_emplace(prefix, place_of(prefix)).first->second;
        if (write.is_snapshot && place.id != 0 && !place.is_snapshot) continue;  // The task has finished.
        if (place.is_snapshot) delete_entry(std::exchange(place, {}).id);
        if (write.is_snapshot && write.value.empty()) continue;
        insert(write, put_entry);
        place = {write.id, write.is_snapshot};
      }
    });
  } catch (const DatabaseError& error) {
    refuse("write", error);
  }
  if (is_deleted(claim_.file()))
    throw Error("the result file '" + shown_ + "' was deleted while the program ran, so results cannot be saved");
  const MutexLock lock(mutex_);
  unwritten_.erase(unwritten_.begin(), unwritten_.begin() + std::ssize(versions));
  for (const auto& [prefix, place] : changes) places_[prefix] = place;
}

}  // namespace penstock::detail
