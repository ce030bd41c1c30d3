// Warns of data that the pattern of a source leaves out, and of table formats whose files must not be read directly.
//
// FilePattern::States are the positions in the pattern that a path has reached. Stepping them with Entry::kAny tells
// whether an entry would match if its name did not mark it as hidden or unfinished.
#include "runtime/sources/folder/skipped_files.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <string_view>

#include "runtime/files/file_identity.hpp"
#include "runtime/sources/text/file_parser.hpp"

namespace penstock::detail {
namespace {

// The folder in which a table format keeps its log, and the name of that format for the warning.
struct TableLog {
  const char* folder;
  const char* table;
  const char* proof = nullptr;  // if it is set, a file in the folder must match this pattern
};
constexpr std::array<TableLog, 4> kTableLogs{{{"_delta_log", "a Delta table"},
                                              {".hoodie", "a Hudi table"},
                                              {"_spark_metadata", "the output of a Spark stream"},
                                              {"metadata", "an Iceberg table", "*.metadata.json*"}}};

// Whether the name is that of a file without data, which tools such as Spark leave beside their output.
bool is_known_marker(std::string_view name) {
  constexpr std::array<std::string_view, 8> kStarts{
      "_SUCCESS", "_metadata", "_common_metadata", "_manifest", "_committed", "_started", "._", "~$"};
  return std::ranges::any_of(kStarts, [name](std::string_view start) { return name.starts_with(start); });
}

bool has_ending_of_data(std::string_view name) {
  constexpr std::array<std::string_view, 10> kEndings{".csv",     ".tsv", ".json", ".jsonl", ".ndjson",
                                                      ".parquet", ".txt", ".log",  ".gz",    ".zst"};
  return std::ranges::any_of(kEndings, [name](std::string_view end) { return name.ends_with(end); });
}

}  // namespace

void SkippedFiles::check(const FileLister::Listing& listing) {
  for (const std::string& entry : listing.folders) check_table(pattern_.path_of(listing.folder), entry);
  for (const std::string& entry : listing.other_folders) {
    if (!check_table(pattern_.path_of(listing.folder), entry)) check_folder(listing, entry);
  }
  for (const std::string& entry : listing.other_files) {
    if (!pattern_.has_matched(pattern_.step(listing.states, entry, FilePattern::Entry::kAny)) || is_known_marker(entry))
      continue;
    const std::string name = listing.folder + entry;
    if (named_.contains(name) || !is_data(name, entry.starts_with('.')) || may_be_renamed(name)) continue;
    warn(name, "the file is skipped, because its name marks it as hidden or unfinished. To read it, rename it");
  }
}

void SkippedFiles::check_above() {
  std::filesystem::path folder = real_path(pattern_.folder());
  // A table keeps its files in folders such as data/day=1, so its log may be above these.
  while (folder.filename() == "data" || folder.filename().native().find('=') != std::string::npos) {
    folder = folder.parent_path();
    for (const TableLog& each : kTableLogs) check_table(folder, each.folder);
  }
}

// Returns whether the entry is the log of a table.
bool SkippedFiles::check_table(const std::filesystem::path& folder, const std::string& entry) {
  const auto* const kind = std::ranges::find_if(kTableLogs, [&](const TableLog& each) { return entry == each.folder; });
  if (kind == kTableLogs.end()) return false;
  const std::string path = folder / entry;
  if (!FileStamp::of(path)) return false;
  if (kind->proof != nullptr && !named_.contains(path)) {
    const FilePattern proof = FilePattern::of_names(folder / entry / kind->proof);
    if (FileLister::read(proof, "", proof.start()).files.empty()) return false;
  }
  if (is_first(path)) {
    warn_of_input(
        setup_.subject_of(folder) + ": the folder is " + kind->table + ", but the source does not use its log '" +
        entry +
        "'. So it may read deleted, repeated or uncommitted rows. Export the table to plain files, and read those");
  }
  return true;
}

void SkippedFiles::check_folder(const FileLister::Listing& listing, const std::string& entry) {
  const std::string name = listing.folder + entry;
  const FilePattern::States as_folder = pattern_.step(listing.states, entry, FilePattern::Entry::kFolder);
  const FilePattern::States states = pattern_.step(listing.states, entry, FilePattern::Entry::kAny);
  // If the pattern would enter a real folder of this name, the lister can have skipped it only as a symbolic link.
  const bool is_link = pattern_.may_go_on(as_folder);
  // The path is a plain folder, whose sub-folders are not read. The empty name limits this warning to one for all of
  // them.
  if (pattern_.is_folder() && as_folder != 0 && !is_link && is_first("")) {
    const std::string folder = pattern_.path_of("");
    warn_of_input(setup_.subject() + ": it skips folders such as '" + entry + "'. Use the pattern \"" + folder +
                  "**\" to read them, or \"" + folder + "*\" to confirm this");
  }
  if (!pattern_.may_go_on(states) || named_.contains(name) || (!is_link && may_be_renamed(name))) return;
  std::size_t searched = 0;
  if (!has_data(name + '/', states, entry.starts_with('.'), searched)) return;
  warn(name,
       is_link ? "the folder is skipped, because it is a symbolic link. To read it, use a pattern with one * for each "
                 "level of folders, such as \"in/*/*\""
               : "the folder is skipped, because its name marks it as hidden or unfinished. To read it, rename it");
}

// Whether the skipped folder has data that the source does not read otherwise. A link such as "latest" leads to files
// that the pattern finds anyway. After a long search, the last part of the pattern stands in for the name of a file.
bool SkippedFiles::has_data(const std::string& folder, FilePattern::States states, bool is_hidden,
                            std::size_t& searched) const {
  if (searched > kMostSearched)
    return !is_hidden && !pattern_.finds(pattern_.path_of(folder + pattern_.parts().back()));
  const FileLister::Listing listing = FileLister::read(pattern_, folder, states);
  searched += listing.size();
  const auto file =
      std::ranges::find_if(listing.files, [&](const std::string& entry) { return is_data(folder + entry, is_hidden); });
  if (file != listing.files.end()) return !pattern_.finds(pattern_.path_of(folder + *file));
  return std::ranges::any_of(listing.folders, [&](const std::string& entry) {
    return has_data(folder + entry + '/', pattern_.step(states, entry, FilePattern::Entry::kFolder), is_hidden,
                    searched);
  });
}

// Whether the file is not empty, and seems to be input. Most hidden files belong to tools. So if the pattern ends with
// a star, a hidden file counts only with an ending such as .csv.
bool SkippedFiles::is_data(const std::string& name, bool is_hidden) const {
  if (is_hidden && pattern_.parts().back().ends_with('*') && !has_ending_of_data(name)) return false;
  return FileStamp::of_regular(pattern_.path_of(name)).value_or(FileStamp()).size > 0;
}

bool SkippedFiles::may_be_renamed(const std::string& name) const {
  if (!setup_.watch) return false;
  const std::optional<FileStamp> stamp = FileStamp::of(pattern_.path_of(name));
  const auto limit = std::chrono::system_clock::now().time_since_epoch() - kAbandonedAfter;
  return !stamp || std::chrono::nanoseconds(stamp->modified) > limit;
}

bool SkippedFiles::is_first(const std::string& name) {
  if (named_.size() >= kMostRemembered) named_.clear();
  return named_.insert(name).second;
}

void SkippedFiles::warn(const std::string& name, const std::string& text) {
  if (is_first(name)) warn_of_input(setup_.subject_of(pattern_.path_of(name)) + ": " + text);
}

}  // namespace penstock::detail
