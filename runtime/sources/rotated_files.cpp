#include "runtime/sources/rotated_files.hpp"

#include <algorithm>
#include <string>
#include <system_error>

#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

namespace fs = std::filesystem;

struct Sibling {
  fs::path path;
  FileStatus status;
};

// The files whose names begin like that of the log, oldest first.
std::vector<Sibling> siblings_of(const fs::path& log) {
  std::vector<Sibling> siblings;
  const std::string stem = log.stem();
  std::error_code error;
  for (fs::directory_iterator it(log.parent_path(), error), end; !error && it != end; it.increment(error)) {
    if (it->path() == log || !it->path().filename().native().starts_with(stem)) continue;
    if (const auto status = FileStatus::of(it->path())) siblings.push_back({it->path(), *status});
  }
  std::ranges::sort(siblings, {}, [](const Sibling& sibling) { return sibling.status.modified; });
  return siblings;
}

// Replaces each number after the stem of the log with a 0.
std::string naming_scheme(const fs::path& log, const fs::path& path) {
  std::string scheme;
  for (const char letter : path.filename().native().substr(log.stem().native().size())) {
    const bool digit = letter >= '0' && letter <= '9';
    if (!digit || !scheme.ends_with('0')) scheme += digit ? '0' : letter;
  }
  return scheme;
}

std::vector<fs::path> later_than(const Sibling& known, const fs::path& log, const std::vector<Sibling>& siblings) {
  std::vector<fs::path> later;
  const std::string scheme = naming_scheme(log, known.path);
  for (const auto& [path, status] : siblings) {
    if (status.modified > known.status.modified && naming_scheme(log, path) == scheme) later.push_back(path);
  }
  return later;
}

// Returns false if the file cannot be read.
template <class Condition>
bool file_satisfies(const fs::path& path, Condition condition) {
  try {
    return condition(*FollowedFile::open(path, false));
  } catch (const Error&) {
    return false;
  }
}

}  // namespace

std::optional<std::vector<fs::path>> rotated_after(const fs::path& log, const FollowedFile& renamed) {
  const auto siblings = siblings_of(log);
  for (const auto& sibling : siblings) {
    if (sibling.status.id == renamed.status().id) return later_than(sibling, log, siblings);
  }
  return std::nullopt;
}

std::vector<fs::path> copies_of(const fs::path& log, const FollowedFile& truncated) {
  const auto siblings = siblings_of(log);
  const auto copy = std::ranges::find_if(siblings, [&](const Sibling& sibling) {
    return sibling.status.modified >= truncated.status().modified &&
           file_satisfies(sibling.path, [&](const FollowedFile& file) { return truncated.was_copied_to(file); });
  });
  if (copy == siblings.end()) return {};
  auto copies = later_than(*copy, log, siblings);
  // The next rotation may have copied the log, but not truncated it yet.
  if (!copies.empty() &&
      file_satisfies(copies.back(), [&](const FollowedFile& file) { return truncated.starts_like(file); })) {
    copies.pop_back();
  }
  copies.insert(copies.begin(), copy->path);
  return copies;
}

bool was_rotated(const fs::path& log, const FollowedFile& truncated) {
  const std::string name = log.filename();
  return std::ranges::any_of(siblings_of(log), [&](const Sibling& sibling) {
    return sibling.status.modified >= truncated.status().modified && sibling.path.filename().native().starts_with(name);
  });
}

}  // namespace penstock::detail
