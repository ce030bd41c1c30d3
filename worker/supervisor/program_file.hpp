// A program that runs from memory. It is not written to a disk, and is freed with the last process that runs it.
#pragma once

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
  // Prevents any further change of the file.
  absl::Status seal();
  // Returns the path of the file, for this process and for children while they are being started.
  std::string path() const;

 private:
  explicit ProgramFile(int fd) : fd_(fd) {}

  int fd_;
};

}  // namespace penstock::worker
