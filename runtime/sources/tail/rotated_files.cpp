// Searches the folder of a log for the files to which it was rotated, and puts them in the order of their age. A source
// needs them to read the lines of rotations that it has missed.
#include "runtime/sources/tail/rotated_files.hpp"

#include <algorithm>
#include <string>
#include <system_error>
#include <tuple>

#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

namespace fs = std::filesystem;

// A file in the folder of the log whose name begins like that of the log.
struct Sibling {
  fs::path path;
  FileStamp status;
};

// Orders files by their modification times. These have steps of some milliseconds, so the names decide between equal
// times. A higher counter means an older file (app.log.2 before app.log.1), and a higher date means a newer one.
bool is_rotated_earlier(const Sibling& a, const Sibling& b) {
  const auto order = [](const Sibling& of) {
    const std::string name = of.path.filename();
    // Find the last number in the name. It is a counter if it follows a dot and has at most three digits.
    const std::size_t end = name.find_last_of("0123456789") + 1;
    const std::size_t begin = end == 0 ? 0 : name.find_last_not_of("0123456789", end - 1) + 1;
    const bool is_counter = begin > 0 && name[begin - 1] == '.' && end - begin <= 3;
    return std::tuple(of.status.modified, is_counter ? -std::stoi(name.substr(begin, end - begin)) : 0, name);
  };
  return order(a) < order(b);
}

// Returns the files whose names begin like the name of the log, oldest first.
std::vector<Sibling> siblings_of(const fs::path& log) {
  std::vector<Sibling> siblings;
  const std::string stem = log.stem();
  std::error_code error;
  for (fs::directory_iterator it(log.parent_path(), error), end; !error && it != end; it.increment(error)) {
    if (it->path() == log || !it->path().filename().native().starts_with(stem)) continue;
    if (const auto status = FileStamp::of_regular(it->path())) siblings.push_back({it->path(), *status});
  }
  std::ranges::sort(siblings, is_rotated_earlier);
  return siblings;
}

// Returns the part of a name after the stem of the log, with each number replaced by 0. So app.log.1 and app.log.12
// both give ".log.0".
std::string naming_scheme(const fs::path& log, const fs::path& path) {
  std::string scheme;
  for (const char letter : path.filename().native().substr(log.stem().native().size())) {
    const bool digit = letter >= '0' && letter <= '9';
    if (!digit || !scheme.ends_with('0')) scheme += digit ? '0' : letter;
  }
  return scheme;
}

// Returns the siblings that were rotated after `known`, and whose names follow the same scheme.
std::vector<fs::path> later_than(const Sibling& known, const fs::path& log, const std::vector<Sibling>& siblings) {
  std::vector<fs::path> later;
  const std::string scheme = naming_scheme(log, known.path);
  for (const Sibling& each : siblings) {
    if (is_rotated_earlier(known, each) && naming_scheme(log, each.path) == scheme) later.push_back(each.path);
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

std::vector<fs::path> rotated_files_of(const fs::path& log) {
  std::vector<fs::path> paths;
  for (const Sibling& sibling : siblings_of(log)) paths.push_back(sibling.path);
  return paths;
}

bool looks_compressed(const fs::path& path) {
  const fs::path ending = path.extension();
  return ending == ".gz" || ending == ".zst" || ending == ".xz" || ending == ".bz2";
}

std::vector<fs::path> rotated_since(const fs::path& log, std::chrono::nanoseconds time) {
  const std::string start = log.filename();
  std::vector<fs::path> paths;
  for (const auto& [path, status] : siblings_of(log)) {
    const std::string name = looks_compressed(path) ? path.stem() : path.filename();
    // The name is that of the log, then one of ".-_", and then only digits and these separators: app.log-2024-05-01.
    const bool has_number = name.starts_with(start) && name.find_first_of(".-_", start.size()) == start.size() &&
                            name.find_first_not_of(".-_0123456789", start.size()) == std::string::npos;
    if (has_number && status.size > 0 && status.modified > time.count()) paths.push_back(path);
  }
  return paths;
}

std::optional<std::vector<fs::path>> rotated_after(const fs::path& log, const FollowedFile& renamed) {
  const auto siblings = siblings_of(log);
  for (const auto& sibling : siblings) {
    if (sibling.status.id() == renamed.status().id()) return later_than(sibling, log, siblings);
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
