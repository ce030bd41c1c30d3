#include "runtime/sources/saved_files.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>

#include "penstock/log.hpp"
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
    const bool is_same =
        status && status->id.second == saved.inode && (has_samples || path == log || !looks_compressed(path));
    auto file = is_same ? open_if_readable(path) : nullptr;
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

OpenFile resumed(const FileSetup& setup, std::shared_ptr<FollowedFile> file, const FileContent::Bookmark& bookmark) {
  auto content = std::make_shared<FileContent>(setup);
  content->resume(*file, bookmark);
  return {std::move(file), std::move(content)};
}

bool is_at(const OpenFile& open, const std::filesystem::path& path) {
  const auto status = FileStatus::of(path);
  return open.file && status && status->id == open.file->status().id;
}

// A log that was empty or missing has no content to recognise, so the times of the rotated files decide.
std::vector<std::filesystem::path> unread_rotations(const FileSetup& setup, const std::filesystem::path& log,
                                                    const LoadedFiles& loaded, std::chrono::nanoseconds saved_at) {
  std::vector<std::filesystem::path> paths;
  for (const auto& path : rotated_since(log, saved_at)) {
    if (looks_compressed(path)) {
      detail::log(LogLevel::kWarning, "persist",
                  std::string(setup.kind) + "(): '" + path.string() +
                      "' may have lines that were not read, but it is compressed. With logrotate, set delaycompress");
    } else if (std::ranges::none_of(
                   loaded.rotated, [&](const OpenFile& old) { return is_at(old, path) && old.file->position() > 0; })) {
      paths.push_back(path);
    }
  }
  return paths;
}

}  // namespace

void save_files(SavedState& saved, const FileSetup& setup, const std::vector<OpenFile>& files) {
  // The clock of the files, also on a VirtualLoop.
  const std::chrono::nanoseconds now = std::chrono::system_clock::now().time_since_epoch();
  saved.number(static_cast<std::uint64_t>(now.count()));
  saved.count(files.size());
  if (!saved.work().is_saving()) return;
  NodeChanges& changes = *saved.work().changes;
  for (const auto& [file, content] : files) {
    SavedFile one{file->samples(), content ? content->bookmark(file->position()) : FileContent::Bookmark()};
    one.saves(saved);
    changes.position = one.file.path + ", byte " + std::to_string(std::max(one.bookmark.offset, one.bookmark.skips_to));
    if (one.bookmark.taken > 0) changes.position += " and " + std::to_string(one.bookmark.taken) + " elements";
    // After a loss of power, the input must not be shorter than the snapshot says.
    if (saved.work().cut > 0 || setup.from_end) changes.before_commit = [file = file] { ::fdatasync(file->handle()); };
  }
}

LoadedFiles load_files(SavedState& saved, const FileSetup& setup) {
  std::error_code missing;
  const auto log = std::filesystem::weakly_canonical(std::filesystem::absolute(setup.path), missing);
  const std::chrono::nanoseconds saved_at(static_cast<std::int64_t>(saved.number(0)));
  LoadedFiles loaded;
  bool has_samples = false;  // of the current file
  for (std::size_t left = saved.count(0); left > 0; --left) {
    SavedFile one;
    one.saves(saved);
    has_samples = !one.file.first_bytes.empty();
    auto file = find_again(log, one.file);
    if (!file && left == 1 && has_samples) refuse_lost_file(setup, one.file);
    if (file)
      (left == 1 ? loaded.current : loaded.rotated.emplace_back()) = resumed(setup, std::move(file), one.bookmark);
  }
  std::vector<std::filesystem::path> later;
  if (loaded.current.file && !is_at(loaded.current, log)) {
    later = rotated_after(log, *loaded.current.file).value_or(later);
  } else if (!has_samples && !(later = unread_rotations(setup, log, loaded, saved_at)).empty()) {
    loaded.current = resumed(setup, FollowedFile::open(later.front(), false), {});
    later.erase(later.begin());
  }
  if (loaded.current.file && !is_at(loaded.current, log) && FileStatus::of(log)) later.push_back(log);
  for (const auto& path : later) loaded.later.push_back(FollowedFile::open(path, false));
  // An old file with little or no content may have been mistaken for a newer one.
  std::erase_if(loaded.rotated, [&](const OpenFile& old) {
    const auto is_same = [&](const auto& file) { return file && file->status().id == old.file->status().id; };
    return is_at(old, log) || is_same(loaded.current.file) || std::ranges::any_of(loaded.later, is_same);
  });
  return loaded;
}

}  // namespace penstock::detail
