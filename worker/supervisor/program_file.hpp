// A program that runs from memory. It is not written to a disk, and is freed with the last process that runs it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace penstock::worker {

class ProgramFile {
 public:
  // Creates an empty file. `name` is shown in /proc. If this system does not execute memory files, calls
  // create_on_disk().
  static absl::StatusOr<ProgramFile> create(const std::string& name);
  static absl::StatusOr<ProgramFile> create_on_disk();  // a file without a name in the folder for temporary files
  ~ProgramFile();
  ProgramFile(ProgramFile&& other) noexcept;
  ProgramFile& operator=(ProgramFile&&) = delete;

  absl::Status append(std::string_view bytes);
  std::uint64_t size() const;
  // Fills `bytes` with the end of the file. Returns false if the file is shorter.
  bool read_end(std::span<std::byte> bytes) const;
  // Removes the last `count` bytes, of which the file must have enough. move_end() first appends them to another file.
  absl::Status cut_off(std::uint64_t count);
  absl::Status move_end(std::uint64_t count, ProgramFile& to);
  // Prevents any further change of the file.
  absl::Status seal();
  // Returns the path of the file, for this process and for children while they are being started.
  std::string path() const;
  std::string path_for_others() const;
  // Returns what the dynamic linker puts in the place of $ORIGIN while this file is the program.
  std::string origin() const;

 private:
  explicit ProgramFile(int fd) : fd_(fd) {}

  int fd_;
};

}  // namespace penstock::worker
