// Opens a SQLite file for one program alone. The state file of a stream and the file of a client's saved results begin alike.
#pragma once

#include <sys/stat.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "runtime/persist/database.hpp"

namespace penstock::detail {

// SQLite's header tells the two kinds of files apart. These are the bytes of "Pens" and "PenR".
inline constexpr std::uint64_t kStateApplication = 0x50656E73;
inline constexpr std::uint64_t kResultsApplication = 0x50656E52;

// A file has values that may be in no output, so only its user may read it.
inline constexpr mode_t kPrivateMode = S_IRUSR | S_IWUSR;

// Snapshots write most bytes once and do not read them again, so a small cache suffices. Debian's SQLite would also
// overwrite each deleted piece with zeros. buffered_vfs() relies on the sync of each commit. SQLite's pages keep their
// default size, because each snapshot writes several whole pages, however little has changed.
inline constexpr const char* kSettingsForWriting =
    "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -4096;"
    " PRAGMA secure_delete = FAST; PRAGMA journal_size_limit = 67108864";

// Truncating the log is safe only while it has one transaction. A loss of power may leave the beginning of the log, and
// whole transactions in there would replace newer pages. After this checkpoint, the next transaction begins a new log.
inline constexpr const char* kEndLog = "PRAGMA wal_checkpoint(RESTART)";
inline constexpr const char* kTruncateLog = "PRAGMA wal_checkpoint(TRUNCATE)";

// Gives the free pages of the file and its log back to the file system.
inline void vacuum(Database& database) {
  for (const char* const sql : {kEndLog, "VACUUM", kTruncateLog}) database.run(sql);
}

// A lock on the whole file, which also excludes other users of SQLite. It replaces SQLite's own locks, because a
// process loses those when it closes any descriptor of the file, such as that of a backup. This lock stays.
class FileClaim {
 public:
  // open_locked() waits this long for the lock of a program that is just ending.
  static constexpr std::chrono::milliseconds kPatience{1000};

  FileClaim() = default;
  ~FileClaim();
  FileClaim(const FileClaim&) = delete;
  FileClaim& operator=(const FileClaim&) = delete;

  // Returns false if somebody else has the lock. Throws DatabaseError after other errors.
  bool take(const std::string& path);
  int file() const { return file_; }

 private:
  int file_ = -1;
};

// Both numbers are 0 for a file without tables.
struct FileKind {
  std::uint64_t application = 0;
  std::uint64_t format = 0;
};

// Takes the claim, which must outlive the database, and opens or creates the file. Throws DatabaseError, also if the file is
// in use or is none of Penstock's.
FileKind open_locked(const std::string& path, FileClaim& claim, std::optional<Database>& database);

}  // namespace penstock::detail
