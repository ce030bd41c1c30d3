// The libraries that came with an uploaded program. They stay in memory, like the program. The dynamic linker finds them
// through a private folder of links. That also works on a file system with noexec, and keeps the order of the libraries, which
// LD_PRELOAD would change.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "worker/supervisor/program_file.hpp"
#include "worker/system/environment.hpp"

namespace penstock::worker {

class UploadedLibraries {
 public:
  UploadedLibraries() = default;
  ~UploadedLibraries();
  UploadedLibraries(const UploadedLibraries&) = delete;
  UploadedLibraries& operator=(const UploadedLibraries&) = delete;

  // Cuts the libraries off the end of a file that is not sealed yet: see proto/appended_library.hpp.
  absl::Status take_from(ProgramFile& program);
  // Returns the environment variables with which the program finds them.
  Variables variables() const;

 private:
  absl::Status add(const std::string& name, ProgramFile file);
  absl::Status make_folder();

  std::vector<ProgramFile> files_;
  std::string folder_;  // empty without libraries
};

}  // namespace penstock::worker
