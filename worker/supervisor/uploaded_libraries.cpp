// Cuts the shared libraries off the end of an uploaded program, and sets up a search path through which only that
// program finds them.
#include "worker/supervisor/uploaded_libraries.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <span>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "proto/appended_library.hpp"
#include "worker/supervisor/search_paths.hpp"
#include "worker/supervisor/surroundings.hpp"

namespace penstock::worker {
namespace {

// The name of a link to "/" in the folder of links. The search path names other folders through this link, so that they
// too apply only to the uploaded program, and not to the tools that it starts.
constexpr const char* kRoot = "/.root";

}  // namespace

UploadedLibraries::~UploadedLibraries() {
  std::error_code ignored;
  if (!folder_.empty()) std::filesystem::remove_all(folder_, ignored);
}

absl::Status UploadedLibraries::take_from(ProgramFile& program) {
  // Each library is followed by a label with its name and size. So each round reads the last label, and moves the
  // library before it into a file in memory.
  proto_upload::LibraryLabel label;
  while (program.read_end(std::as_writable_bytes(std::span(&label, 1))) &&
         label.mark == proto_upload::LibraryLabel::kMark) {
    const std::string name = proto_upload::text_in(label.name);
    const std::string folder = proto_upload::text_in(label.folder);
    if (name.empty() || absl::StrContains(name, '/') || label.size > program.size() - sizeof label ||
        files_.size() + used_folders_.size() >= proto_upload::kMaxLibraries) {
      return absl::InvalidArgumentError("the list of the program's libraries is damaged or too long");
    }
    if (absl::Status status = folder_.empty() ? make_folder(program) : absl::OkStatus(); !status.ok()) return status;
    auto file = ProgramFile::create(name);
    if (!file.ok()) return file.status();
    absl::Status status = program.cut_off(sizeof label);
    if (status.ok()) status = program.move_end(label.size, *file);
    // If this machine has the same library, the program uses that file, and the uploaded copy is dropped.
    if (status.ok() && is_installed(folder + name, *file)) {
      used_folders_.push_back(folder);
      continue;
    }
    // The library's own search path must not win over the uploaded libraries. Sealing then makes the file read-only.
    if (status.ok()) demote_rpath(*file);
    if (status.ok()) status = file->seal();
    if (status.ok()) status = add(name, *std::move(file));
    if (!status.ok()) return status;
  }
  if (folder_.empty()) return absl::OkStatus();
  // The program's libraries could load plugins from its DT_RPATH. A DT_RUNPATH does not serve them, so these folders
  // join the search path.
  for (const absl::string_view folder : absl::StrSplit(demote_rpath(program), ':', absl::SkipEmpty()))
    used_folders_.push_back(absl::StrCat(absl::StartsWith(folder, "/") ? "" : "/proc/self/cwd/", folder));
  return absl::OkStatus();
}

// Returns whether `path` is below one of the folders in `installed_`, and has the same bytes as the uploaded file.
bool UploadedLibraries::is_installed(const std::string& path, const ProgramFile& file) const {
  if (std::ranges::none_of(installed_, [&](const std::string& folder) { return path.starts_with(folder); }))
    return false;
  std::error_code missing;
  if (std::filesystem::file_size(path, missing) != file.size()) return false;
  std::ifstream here(path);
  std::ifstream sent(file.path());
  std::array<char, 4096> ours{};
  std::array<char, 4096> theirs{};
  while (here && sent) {
    here.read(ours.data(), ours.size());
    sent.read(theirs.data(), theirs.size());
    if (ours != theirs) return false;
  }
  return here.eof() && sent.eof();
}

// Keeps the file open, and puts a link to it where the dynamic linker searches.
absl::Status UploadedLibraries::add(const std::string& name, ProgramFile file) {
  if (symlink(file.path_for_others().c_str(), absl::StrCat(links_, "/", name).c_str()) != 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot add the library ", name, " to ", folder_, ": ", std::generic_category().message(errno)));
  }
  files_.push_back(std::move(file));
  return absl::OkStatus();
}

// Creates the private folder in the first place that works. Even a read-only container can write to /dev/shm.
absl::Status UploadedLibraries::make_folder(const ProgramFile& program) {
  const std::string chosen(Surroundings().value_of("TMPDIR"));
  for (const char* parent : {chosen.c_str(), "/dev/shm", "/tmp"}) {
    std::string folder = absl::StrCat(parent, "/penstock-XXXXXX");
    // In LD_LIBRARY_PATH, the characters : and ; separate folders, and $ begins a variable.
    const bool fits_search_path = *parent == '/' && folder.find_first_of(":;$") == std::string::npos;
    if (!fits_search_path || mkdtemp(folder.data()) == nullptr) continue;
    folder_ = std::move(folder);
    links_ = folder_ + program.origin();
    std::error_code error;
    std::filesystem::create_directories(links_, error);
    if (!error) std::filesystem::create_directory_symlink("/", links_ + kRoot, error);
    if (!error) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat("cannot create ", links_, ": ", error.message()));
  }
  return absl::FailedPreconditionError(
      "cannot create a folder for the program's libraries in /dev/shm or /tmp. Set TMPDIR to a writable folder");
}

Variables UploadedLibraries::variables() const {
  if (folder_.empty()) return {};
  std::vector<std::string> folders{folder_ + "/$ORIGIN"};
  for (const std::string& used : used_folders_) folders.push_back(absl::StrCat(folder_, "/$ORIGIN", kRoot, used));
  folders.emplace_back(Surroundings().value_of("LD_LIBRARY_PATH"));
  std::erase(folders, "");
  return {{"LD_LIBRARY_PATH", absl::StrJoin(folders, ":")}};
}

}  // namespace penstock::worker
