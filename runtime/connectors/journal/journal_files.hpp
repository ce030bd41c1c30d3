// Stores the messages of a durable source on the disk, so that the source can emit them again after a crash. The
// Journal (journal.hpp) appends each message here before it confirms it to the sender, and releases it once a snapshot
// includes it.
//
// The messages are numbered from 0, and are in a folder beside the state file. runtime/persist/state-file.md describes
// the format.
#pragma once

#include <cstdint>
#include <deque>
#include <filesystem>
#include <optional>
#include <span>
#include <string>

#include "penstock/detail/mutex.hpp"
#include "runtime/files/disk_file.hpp"

namespace penstock::connectors {

// Owns the folder of one journal. The messages are in segment files, each named after the number of its first message.
// The file "head" records which numbers must exist, so that damage is noticed. The lock of the state file keeps other
// programs away. The class is thread-safe, and its functions block.
class JournalFiles {
 public:
  static constexpr std::uint64_t kFormat = 1;
  // A segment gets no further messages beyond this size. Only whole files are removed, so they must not grow forever.
  static constexpr std::uint64_t kSegmentBytes = std::uint64_t{4} << 20U;

  static std::string new_id();

  // The name of the folder is the id of the journal. The constructor touches no file.
  explicit JournalFiles(std::filesystem::path folder);

  // Returns the messages from the number `position` on, and changes no file. Throws Error if any of them is missing.
  std::deque<std::string> read(std::uint64_t position);
  // Prepares for append(). After read(), it drops an incomplete write. Otherwise it creates the journal. Throws
  // Unavailable.
  void open();
  // Returns when the messages are on the disk. If it throws Unavailable, none of them has got a number.
  void append(std::span<const std::string> messages);
  // Removes the files that have only messages before `position`. After a failure, the next call tries again.
  void release(std::uint64_t position) noexcept;

 private:
  // Holds the two numbers that the file "head" records.
  struct Head {
    std::uint64_t released = 0;  // the position of the last snapshot
    std::uint64_t end = 0;       // the number of the next message
  };

  Head read_head() const;
  std::string contents_of(const std::string& name) const;
  std::uint32_t checksum_of(std::uint64_t number, std::string_view message) const;
  // refuse() throws Error for a journal that cannot be loaded, and fail() throws Unavailable for a failed write.
  [[noreturn]] void refuse(const std::string& problem) const;
  [[noreturn]] void fail(const detail::DiskError& error) const;
  // Logs an error that puts no confirmed message at risk. It logs only the first one until release() works again.
  void warn(const detail::DiskError& error) PENSTOCK_REQUIRES(mutex_);
  void abandon_last_file() PENSTOCK_REQUIRES(mutex_);
  void write_head() PENSTOCK_REQUIRES(mutex_);
  void write_records(const std::string& records) PENSTOCK_REQUIRES(mutex_);

  const std::filesystem::path path_;
  const std::string id_;
  detail::Mutex mutex_;
  bool exists_ PENSTOCK_GUARDED_BY(mutex_) = false;  // read() has found the journal, or open() has created it
  bool has_warned_ PENSTOCK_GUARDED_BY(mutex_) = false;
  Head head_ PENSTOCK_GUARDED_BY(mutex_);
  bool is_head_synced_ PENSTOCK_GUARDED_BY(mutex_) = true;
  std::deque<std::uint64_t> segments_ PENSTOCK_GUARDED_BY(mutex_);  // the number of the first message in each file
  std::uint64_t last_bytes_ PENSTOCK_GUARDED_BY(mutex_) = 0;        // of the complete messages in the last file
  std::optional<detail::DiskFile> folder_ PENSTOCK_GUARDED_BY(mutex_);
  std::optional<detail::DiskFile> head_file_ PENSTOCK_GUARDED_BY(mutex_);
  std::optional<detail::DiskFile> last_file_ PENSTOCK_GUARDED_BY(mutex_);  // none if the next message begins a new file
};

}  // namespace penstock::connectors
