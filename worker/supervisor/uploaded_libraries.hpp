// A client can upload its program to a worker's machine, with its shared libraries appended to the file. This file cuts
// the libraries off, and makes them available to that program. They stay in memory, like the program. The dynamic
// linker finds them through a private folder of links. That also works on a file system with noexec, and keeps the
// order of the libraries, which LD_PRELOAD would change.
//
// The tools that a task starts inherit LD_LIBRARY_PATH, but must not get these libraries. So its entries have the form
// FOLDER/$ORIGIN, and only the origin of the uploaded program exists in that folder.
//
// The dynamic linker replaces $ORIGIN with the folder of the program that it starts. For a tool such as /usr/bin/git,
// the entry becomes FOLDER/usr/bin, which does not exist.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "worker/supervisor/program_file.hpp"
#include "worker/system/environment.hpp"

namespace penstock::worker {

// Owns the libraries of one program and their folder of links, which its destructor removes. So it must live as long as
// the program may load them. It is not thread-safe.
class UploadedLibraries {
 public:
  // If this machine has the same library at the same path below one of these folders, the program uses that file. It
  // may need the files beside it. Other folders do not count, because a build may change them at any time.
  explicit UploadedLibraries(std::vector<std::string> installed = {"/opt/", "/usr/local/"})
      : installed_(std::move(installed)) {}
  ~UploadedLibraries();
  UploadedLibraries(const UploadedLibraries&) = delete;
  UploadedLibraries& operator=(const UploadedLibraries&) = delete;

  // Cuts the libraries off the end of the program's file, which must still be writable (not sealed).
  // proto/appended_library.hpp has the format.
  absl::Status take_from(ProgramFile& program);
  // Returns the environment variables with which the program finds them.
  Variables variables() const;

 private:
  bool is_installed(const std::string& path, const ProgramFile& file) const;
  absl::Status add(const std::string& name, ProgramFile file);
  absl::Status make_folder(const ProgramFile& program);

  const std::vector<std::string> installed_;
  // The folders of installed libraries, and then those of the program's DT_RPATH.
  std::vector<std::string> used_folders_;
  std::vector<ProgramFile> files_;
  std::string folder_;  // empty without libraries
  std::string links_;   // the folder below it that has the links
};

}  // namespace penstock::worker
