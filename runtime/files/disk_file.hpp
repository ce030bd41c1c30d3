// Writes and syncs local files, for text sinks, datasets and journals. It turns failed system calls into exceptions
// that name the file, and retries interrupted and partial reads and writes.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "penstock/error.hpp"

namespace penstock::detail {

// The longest pause between two attempts to write to a disk that is full.
inline constexpr std::chrono::seconds kLongestDiskPause{1};

// The error of a system call on a file or folder. Its message is "cannot ACTION 'PATH': REASON", and code() is the
// errno.
class DiskError : public Unavailable {
 public:
  DiskError(const char* action, const std::filesystem::path& path, int code);

  int code() const { return code_; }
  std::string reason() const;
  // Whether the system lacks space, descriptors or memory, so that waiting can help.
  bool is_shortage() const;
  bool is_denial() const { return code_ == EACCES || code_ == EPERM; }

 private:
  int code_;
};

// An open file or folder. Each function throws DiskError if its system call fails. The const functions are thread-safe.
class DiskFile {
 public:
  // These constructors take the arguments of open() and openat().
  DiskFile(std::filesystem::path path, int flags, mode_t mode = 0666);
  DiskFile(const DiskFile& folder, const std::string& name, int flags, mode_t mode);
  // Duplicates the descriptor. `name` serves as the path, for example in messages.
  DiskFile(int descriptor, std::filesystem::path name);
  ~DiskFile();  // logs an error of close()
  DiskFile(const DiskFile&) = delete;
  DiskFile& operator=(const DiskFile&) = delete;

  const std::filesystem::path& path() const { return path_; }
  int descriptor() const { return file_; }
  struct stat status() const;
  std::uint64_t size() const { return static_cast<std::uint64_t>(status().st_size); }
  bool is_regular() const { return S_ISREG(status().st_mode); }
  // Whether the file was deleted, or the path leads to another file. A file that was only moved still counts as there.
  bool is_deleted_or_replaced(const std::string& path) const;

  // Returns the part of the buffer that it has filled. That is the whole buffer, unless the file ends.
  std::string_view read_at(std::uint64_t offset, std::span<char> buffer) const;
  // Passes the content from `offset` to the end of the file to `use`, piece by piece.
  void read_from(std::uint64_t offset, absl::FunctionRef<void(std::string_view piece)> use) const;

  // Writes `rest` at the position of the descriptor. After an error, `rest` has the bytes that were not written.
  void write(std::string_view& rest) const;
  void write_at(std::uint64_t offset, std::string_view bytes) const;
  void truncate(std::uint64_t size) const;
  // Makes the written bytes durable. Linux reports a lost write only once. So after an error, a further sync proves
  // nothing about the same bytes.
  void sync() const;
  // Makes the entries of an open folder durable. If the file system cannot sync folders, the process only warns once.
  void sync_entries() const;
  // Closes the file before the destructor does. A network file system may report a lost write only here.
  void close();

 private:
  void require(bool has_worked, const char* action) const;

  const std::filesystem::path path_;
  int file_;
};

// Whether the file with this descriptor has no name any more.
bool is_deleted(int file);

// Makes the entries of a folder durable, or throws DiskError. It skips a folder that is gone. It also skips those that
// the program may not read, and warns of the first.
void sync_folder(const std::filesystem::path& path);
// Calls sync_folder() for the folder that contains this file, after symbolic links.
void sync_folder_of(const std::string& path);

}  // namespace penstock::detail
