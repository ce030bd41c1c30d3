// Builds the files of a sink in its hidden folder, and renames them after their snapshot.
#include "runtime/formats/rolled/disk_publisher.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <set>
#include <system_error>

#include "penstock/error.hpp"
#include "runtime/files/parallel_calls.hpp"

namespace penstock::detail::rolling {
namespace {

// Creates and syncs the folders of all moves together. move_file() would do that one by one. Errors of the creation are
// left to move_file().
void prepare_folders(const Round& round) {
  std::set<std::filesystem::path> parents;
  const std::size_t root = round.folder.parent_path().native().size();
  for (const Round::Move& move : round.moves) {
    std::filesystem::path folder = move.to.parent_path();
    std::error_code ignored;
    // A missing file is usually published already, so its folder is not created again.
    if (is_taken(path_in(round.folder, move.file))) create_directories(folder, ignored);
    while (folder.native().size() > root) parents.insert(folder = folder.parent_path());
  }
  sync_folders(parents, round.threads(kMostSyncsAtOnce));
}

}  // namespace

void DiskPublisher::check_target() const {
  make_folder(pattern_.root());
  if (::access((pattern_.root() / ".").c_str(), W_OK) == 0 || errno == ENOENT) return;
  const std::string reason = std::generic_category().message(errno);
  throw Error("cannot write to the folder '" + pattern_.root().string() + "': " + reason);
}

void DiskPublisher::check_name(const std::string& name) const {
  check_same_mount(pattern_.root(), pattern_.path_of(name, 1).parent_path());
}

// The files stay open, so that they can be synced together.
void DiskPublisher::build(Round& round, const std::stop_token& stop) const {
  std::deque<DiskFile> files;
  for (const Round::Build& each : round.builds)
    round.write(each.last, files.emplace_back(path_in(round.folder, each.file), kCreating), target_.format, stop);
  for_each_in_parallel(files.size(), round.threads(kMostSyncsAtOnce),
                       [&files](std::size_t index) { files[index].sync(); });
}

// The part gets the next free number of its name.
Publisher::Numbered DiskPublisher::stage(Part& part, const Round::Build& /*build*/) {
  const auto next = [&] { return numbers_.next(part.name, time_of_name(part)); };
  const std::uint64_t wanted = next();
  std::uint64_t number = wanted;
  while (!may_replace_file(target_, number) && is_taken(pattern_.path_of(part.name, number))) {
    numbers_.note_foreign(part.name);
    number = next();
  }
  return {.number = number, .has_met_foreign = number != wanted};
}

void DiskPublisher::publish(Round& round, const std::stop_token& /*stop*/) const {
  round.moved.reserve(round.moves.size());
  prepare_folders(round);
  for (const Round::Move& move : round.moves) {
    round.confirm_lease();
    round.changed_folders.insert(move.to.parent_path());
    round.moved.push_back(move_file(path_in(round.folder, move.file), move.to, move.replaces));
  }
}

Publisher::Verdict DiskPublisher::judge(Part& part, const Round::Move& move, Moved moved) {
  if (moved == Moved::kNameIsTaken) {
    numbers_.note_foreign(part.name);
    return {Verdict::Next::kNextNumber};
  }
  // If this run has built the file and has never renamed it, another program has deleted it.
  if (moved == Moved::kSourceIsMissing && !part.is_renamed && spool_.is_of_this_run(part.staged) &&
      (move.replaces || !is_taken(move.to)))
    return {Verdict::Next::kBuildAgain};
  // A failed run may have left its incomplete output.
  if (move.replaces && move.to != incomplete_path_of(pattern_)) ::unlink(incomplete_path_of(pattern_).c_str());
  return {Verdict::Next::kPublished};
}

std::string DiskPublisher::place_of_root(const std::string& state_file) const {
  if (state_file.empty()) return pattern_.root();
  return pattern_.root().lexically_relative(std::filesystem::path(state_file).parent_path());
}

void DiskPublisher::remove(const std::vector<Published>& files, const std::string& /*sink_id*/) const {
  std::set<std::filesystem::path> folders;
  for (auto [name, path] : files) {
    std::error_code error;
    if (std::filesystem::remove(path, error)) {
      for (auto depth = std::ranges::count(name, '/'); depth > 0; --depth) folders.insert(path = path.parent_path());
    }
    if (error) throw Unavailable("cannot remove '" + path.string() + "': " + error.message());
  }
  // The reverse order removes inner folders before their parents.
  for (auto folder = folders.rbegin(); folder != folders.rend(); ++folder) {
    if (::rmdir(folder->c_str()) != 0) sync_folder(*folder);  // the folder has other files
  }
}

}  // namespace penstock::detail::rolling
