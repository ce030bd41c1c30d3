#include "runtime/sources/folder/file_pattern.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <system_error>

#include "runtime/sources/followed_file.hpp"
#include "runtime/state/checksum.hpp"
#include "runtime/state/file_identity.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kMostPartsOfPattern = 60;

bool has_wildcards(const std::string& path) { return path.find_first_of("*?[") != std::string::npos; }

// Programs give such names to unfinished files, locks and markers. A pattern gets them only if it spells them out.
bool is_auxiliary_name(std::string_view name, std::string_view part) {
  constexpr std::array<std::string_view, 8> kEndings{".tmp",      ".temp",       ".part",      ".partial",
                                                     ".filepart", ".crdownload", "._COPYING_", "~"};
  const bool is_marker = name.starts_with('_') && name.find_first_of(".=") == std::string_view::npos;
  if ((is_marker || name.starts_with("~$") || name == "lost+found") && !part.starts_with(name.front())) return true;
  return std::ranges::any_of(kEndings,
                             [&](std::string_view end) { return name.ends_with(end) && !part.ends_with(end); });
}

}  // namespace

// A tail waits for a missing file, which may have brackets in its name. It also waits until a folder has become a file.
bool FilePattern::means_many(const FileSetup& setup) {
  std::error_code missing;
  const auto status = std::filesystem::status(setup.path, missing);
  if (!missing || setup.path.empty() || setup.path == "-") return !setup.tail && std::filesystem::is_directory(status);
  if (setup.tail || setup.from_end) return setup.path.find_first_of("*?") != std::string::npos;
  return setup.watch || setup.path.ends_with('/') || has_wildcards(setup.path);
}

FilePattern::FilePattern(const FileSetup& setup) : is_one_file_(!means_many(setup)) {
  std::filesystem::path root = setup.path;
  std::error_code ignored;
  while (is_one_file_ ? parts_.empty() : has_wildcards(root) && !std::filesystem::is_directory(root, ignored)) {
    parts_.insert(parts_.begin(), root.filename());
    root = root.parent_path();
  }
  root_ = root / "";
  if (is_one_file_) return;
  is_folder_ = parts_.empty();
  if (is_folder_ && setup.make_reader) parts_ = {"**"};  // such datasets have a folder for each partition
  if (parts_.empty() || parts_.back() == "**") parts_.emplace_back();
  if (parts_.back().empty()) parts_.back() = "*";
  std::erase(parts_, ".");
  for (const std::string& part : parts_) {
    if (part != "**" && part.find("**") != std::string::npos)
      throw Error(setup.subject() + ": ** stands for any number of folders, so write it as in \"in/**/*.csv\"");
  }
  if (parts_.size() > kMostPartsOfPattern)
    throw Error(setup.subject() + ": the pattern has more than " + std::to_string(kMostPartsOfPattern) +
                " levels. Use **");
}

FilePattern::States FilePattern::with_empty_matches(States states) const {
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    if ((states >> i & 1U) != 0 && parts_[i] == "**") states |= States{2} << i;
  }
  return states;
}

// As in a shell, ** follows no link. A link such as "latest" would lead to the same files again.
FilePattern::States FilePattern::step(States states, const char* name, bool is_link) const {
  if (is_one_file_) return states == 1 && parts_.front() == name ? 2 : 0;
  States next = 0;
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    if ((states >> i & 1U) == 0 || ::fnmatch(parts_[i].c_str(), name, FNM_PERIOD) != 0 ||
        is_auxiliary_name(name, parts_[i]))
      continue;
    if (parts_[i] != "**") {
      next |= States{2} << i;
    } else if (!is_link) {
      next |= States{1} << i;
    }
  }
  return with_empty_matches(next);
}

FilePattern::States FilePattern::states_of(const std::filesystem::path& name) const {
  States states = with_empty_matches(1);
  for (const std::filesystem::path& part : name) states = step(states, part.c_str(), false);
  return states;
}

bool FilePattern::finds(const std::filesystem::path& file) const {
  return matches(real_path(file).lexically_relative(real_path(root_)));
}

FilePattern::Listing FilePattern::list(Entering entering) const {
  Listing listing;
  is_one_file_ ? listing.names.push_back(parts_.front()) : list("", with_empty_matches(1), entering, listing);
  return listing;
}

void FilePattern::list(const std::string& folder, States states, Entering entering, Listing& listing) const {
  entering(folder);
  std::error_code error;
  for (std::filesystem::directory_iterator it(path_of(folder), error), end; !error && it != end; it.increment(error)) {
    ++listing.entries;
    std::error_code ignored;
    const std::string name = it->path().filename();
    const States next = step(states, name.c_str(), it->is_symlink(ignored));
    if (next == 0) continue;
    if (!it->is_directory(ignored)) {
      if (has_matched(next)) listing.names.push_back(folder + name);
    } else if (may_go_on(next)) {
      list(folder + name + '/', next, entering, listing);
    } else if (is_folder_) {
      listing.skipped_folder = name;
    }
  }
  if (error && error != std::errc::no_such_file_or_directory)
    throw_file_error("read the folder", path_of(folder), error.value());
}

// The further round spreads a difference in the last bytes to the low bits.
std::size_t shard_of_file(std::string_view name, std::size_t shards) {
  return Checksum().add(name).add(std::uint64_t{0}).value() % shards;
}

}  // namespace penstock::detail
