// Finds and opens, in their order, the files that the path of a log has led to, so that a tail misses no rotation.
#include "runtime/sources/tail/rotations.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include "penstock/error.hpp"
#include "runtime/sources/tail/rotated_files.hpp"

namespace penstock::detail {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kMaxLinks = 40;  // as in Linux
// If renames disturb this many attempts in a row, update() returns no files, and a later call tries again.
constexpr int kMaxOpenAttempts = 20;

// Resolves the symbolic links in the folder of the path, but not in its last component.
fs::path in_real_folder(const fs::path& path) {
  std::error_code error;
  const fs::path folder = fs::canonical(path.has_parent_path() ? path.parent_path() : ".", error);
  return error ? path : folder / path.filename();
}

}  // namespace

Rotations::Rotations(fs::path path, Duration poll_interval) : path_(std::move(path)), poll_interval_(poll_interval) {}

void Rotations::continue_after(std::shared_ptr<FollowedFile> newest) {
  follow_links();
  newest_ = std::move(newest);
  newest_name_ = target();
}

// Each attempt makes a *plan*, which is the list of files to open, and opens them. If a file is renamed between these
// two steps, its name leads to the wrong file. So the attempt is repeated if a change has touched the plan or the path.
Rotations::Update Rotations::update(std::size_t most) {
  const auto now = std::chrono::steady_clock::now();
  // After a long time without an update, whole files may have come and gone unnoticed.
  const bool late = now - updated_ > poll_interval_ + std::chrono::seconds{1};
  take_changes({});
  for (int attempt = 0; attempt < kMaxOpenAttempts && most > 0; ++attempt) {
    // Usually the path still leads to the newest known file, and there is nothing to open.
    if (const auto status = FileStamp::of_regular(path_);
        arrivals_.empty() && status && newest_ && status->id() == newest_->status().id()) {
      overflowed_ = false;
      updated_ = now;
      break;
    }
    follow_links();
    Update update;
    std::vector<Arrival> plan = arrivals_.empty() || overflowed_ ? search(late, update) : arrivals_;
    std::vector<Arrival> rest = plan;
    open(rest, most, update);
    if (!plan.empty()) wait_for_renames();
    if (take_changes(plan)) continue;
    // No change has interfered, so the opened files are the right ones.
    arrivals_ = std::move(rest);
    if (!update.files.empty()) {
      newest_ = update.files.back();
      newest_name_ = target();
    }
    overflowed_ = false;
    updated_ = now;
    return update;
  }
  return {};
}

// Applies the changes that the watch has reported. Returns whether one concerns the path or a file of `plan`, which has
// the files to open.
bool Rotations::take_changes(const std::vector<Arrival>& plan) {
  bool concerned = false;
  for (const auto& change : watch_.take()) {
    if (change.kind == FolderChange::Kind::kOverflow) concerned = overflowed_ = true;
    if (change.name.empty() || change.is_folder) continue;
    const fs::path path = fs::path(change.folder) / change.name;
    concerned = concerned || is_followed(path) || std::ranges::count(plan, path, &Arrival::path) > 0;
    if (change.kind == FolderChange::Kind::kAdded) {
      note_added(path, change);
    } else {
      note_removed(path, change);
    }
  }
  return concerned;
}

// Handles a name that has appeared. If it ends the rename of a waiting file, that file gets the name. Otherwise it is a
// new arrival if it is the path of the log, or the target of one of its links.
void Rotations::note_added(const fs::path& path, const FolderChange& change) {
  bool known = false;
  for (auto& arrival : arrivals_) {
    if (change.rename != 0 && arrival.rename == change.rename) {
      arrival = {path};
      known = true;
    } else if (arrival.path.native() == path.native()) {
      arrival = {};  // the file was overwritten
    }
  }
  if (known || !is_followed(path)) return;
  if (arrivals_.size() < kMaxArrivals) {
    arrivals_.push_back({path});
  } else {
    overflowed_ = true;
  }
}

// Handles a name that has vanished. If that begins a rename, note_added() finds the file again by the rename's number.
void Rotations::note_removed(const fs::path& path, const FolderChange& change) {
  for (auto& arrival : arrivals_) {
    if (arrival.path.native() == path.native()) arrival = {{}, change.rename};
  }
}

// Both the link and its target may be replaced, so the folders of both are watched.
// This function rebuilds names_, and updates the watched folders.
void Rotations::follow_links() {
  std::vector<fs::path> names{in_real_folder(path_)};
  while (names.size() <= kMaxLinks) {
    std::error_code no_link;
    const fs::path target = fs::read_symlink(names.back(), no_link);
    if (no_link) break;
    names.push_back(in_real_folder(names.back().parent_path() / target));
  }
  const auto folder_of = [](const fs::path& name) { return name.parent_path(); };
  for (const auto& name : names_) {
    if (std::ranges::count(names, folder_of(name), folder_of) == 0) watch_.forget_folder(folder_of(name));
  }
  for (const auto& name : names) watch_.note_folder(folder_of(name));
  names_ = std::move(names);
}

bool Rotations::is_followed(const fs::path& path) const { return std::ranges::find(names_, path) != names_.end(); }

// Makes a plan from the files that the folder has now. update() uses it if the watch has reported no new file, or has
// lost reports.
// `late` says that the last update() was long ago. The function sets update.maybe_missed if the plan may have a gap.
std::vector<Rotations::Arrival> Rotations::search(bool late, Update& update) const {
  std::vector<Arrival> plan;
  std::error_code error;
  const bool missing = fs::status(path_, error).type() == fs::file_type::not_found;
  if (missing && !overflowed_) return plan;
  if (const auto status = FileStamp::of_regular(path_);
      newest_ && (!status || status->id() != newest_->status().id())) {
    // If a link was swapped, the other files in the folder may be unrelated logs.
    const auto later = newest_name_ == target() ? rotated_after(target(), *newest_) : std::nullopt;
    for (const auto& path : later.value_or(std::vector<fs::path>())) plan.push_back({path});
    update.maybe_missed = !later && (overflowed_ || (late && newest_name_ == target()));
  }
  if (!missing) plan.push_back({target()});
  return plan;
}

// Opens up to `most` files of the plan, and leaves those in it that have to be opened later.
void Rotations::open(std::vector<Arrival>& plan, std::size_t most, Update& update) const {
  auto next = plan.begin();
  for (; next != plan.end() && update.files.size() < most; ++next) {
    std::shared_ptr<FollowedFile> file;
    try {
      if (!next->path.empty()) file = FollowedFile::open(next->path, true);
    } catch (const Error& error) {
      if (is_followed(next->path)) {
        update.complaint = error.what();
        if (FileStamp::of_regular(next->path)) break;  // its permissions may be fixed later
      }
    }
    // A rotated file that cannot be opened is lost. A file that equals the one before it is not returned again.
    const auto previous = update.files.empty() ? newest_ : update.files.back();
    if (!file && !is_followed(next->path)) ++update.missed;
    if (file && (!previous || previous->status().id() != file->status().id())) update.files.push_back(std::move(file));
  }
  plan.erase(plan.begin(), next);
}

// The kernel makes a rename visible before it reports it, and keeps the folder locked until it has. Reading the folder
// waits for that lock.
void Rotations::wait_for_renames() const {
  for (const auto& name : names_) {
    std::error_code ignored;
    const fs::directory_iterator first(name.parent_path(), ignored);
  }
}

}  // namespace penstock::detail
