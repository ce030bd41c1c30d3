#include "runtime/sources/saved_files.hpp"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "runtime/sources/rotated_files.hpp"
#include "runtime/state/state_work.hpp"

namespace penstock::detail {
namespace {

struct SavedFile {
  void saves(SavedState& saved) {
    saved.text(file.path);
    saved.numbers(file.inode, file.start, file.position);
    saved.text(file.first_bytes);
    saved.text(file.last_bytes);
    saved.numbers(bookmark.offset, bookmark.skips_to, bookmark.taken);
    saved.text(bookmark.notes);
  }

  FollowedFile::Samples file;
  FileContent::Bookmark bookmark;
};

std::shared_ptr<FollowedFile> open_if_readable(const std::filesystem::path& path) {
  try {
    return FollowedFile::open(path, true);
  } catch (const FileError&) {
    return nullptr;
  }
}

// The same inode comes first, because logs may begin alike. Then the content decides: the file may be a copy that a
// rotation or a backup has made.
std::shared_ptr<FollowedFile> find_again(const std::filesystem::path& log, const FollowedFile::Samples& saved) {
  const bool has_samples = !saved.first_bytes.empty();
  std::vector<std::filesystem::path> candidates = rotated_files_of(log);
  candidates.insert(candidates.begin(), {log, saved.path});
  const std::size_t related = candidates.size();
  std::error_code error;
  for (std::filesystem::directory_iterator it(log.parent_path(), error), end; has_samples && !error && it != end;
       it.increment(error))
    candidates.push_back(it->path());
  for (const auto& path : candidates) {
    const auto status = FileStatus::of(path);
    auto file = status && status->id.second == saved.inode ? open_if_readable(path) : nullptr;
    if (file && file->continue_from(saved)) return file;
  }
  for (std::size_t i = 0; i < (has_samples ? related : 1); ++i) {
    if (auto file = open_if_readable(candidates[i]); file && file->continue_from(saved)) return file;
  }
  return nullptr;
}

[[noreturn]] void refuse_lost_file(const FileSetup& setup, const FollowedFile::Samples& saved) {
  const auto now = FollowedFile::open(setup.path, true);
  const std::string read = std::to_string(saved.position);
  const std::string what = !now ? "is missing"
                           : now->status().size < saved.position
                               ? "has " + std::to_string(now->status().size) + " bytes, so it is shorter than the " +
                                     read + " that the snapshot has recorded"
                               : "is not the one that the snapshot has read to byte " + read;
  throw Error("its file '" + setup.path + "' " + what +
              ", and the folder has no rotated copy. Put the old file back, uncompressed");
}

}  // namespace

void save_files(SavedState& saved, const std::vector<OpenFile>& files) {
  saved.count(files.size());
  if (!saved.work().is_saving()) return;
  NodeChanges& changes = *saved.work().changes;
  for (const auto& [file, content] : files) {
    SavedFile one{file->samples(), content ? content->bookmark(file->position()) : FileContent::Bookmark()};
    one.saves(saved);
    changes.position = one.file.path + ", byte " + std::to_string(std::max(one.bookmark.offset, one.bookmark.skips_to));
    if (one.bookmark.taken > 0) changes.position += " and " + std::to_string(one.bookmark.taken) + " elements";
    // After a loss of power, the input must not be shorter than the snapshot says.
    changes.before_commit = [file = file] { ::fdatasync(file->handle()); };
  }
}

LoadedFiles load_files(SavedState& saved, const FileSetup& setup) {
  std::error_code missing;
  const auto log = std::filesystem::weakly_canonical(std::filesystem::absolute(setup.path), missing);
  LoadedFiles loaded;
  for (std::size_t left = saved.count(0); left > 0; --left) {
    SavedFile one;
    one.saves(saved);
    OpenFile found{find_again(log, one.file)};
    if (!found.file && left == 1 && !one.file.first_bytes.empty()) refuse_lost_file(setup, one.file);
    if (!found.file) continue;
    found.content = std::make_shared<FileContent>(setup);
    found.content->resume(*found.file, one.bookmark);
    (left == 1 ? loaded.current : loaded.rotated.emplace_back()) = std::move(found);
  }
  const auto now = FileStatus::of(log);
  if (!loaded.current.file || (now && now->id == loaded.current.file->status().id)) return loaded;
  auto later = rotated_after(log, *loaded.current.file).value_or(std::vector<std::filesystem::path>());
  if (now) later.push_back(log);
  for (const auto& path : later) loaded.later.push_back(FollowedFile::open(path, false));
  return loaded;
}

}  // namespace penstock::detail
