// Recognises a merged file by the lines at its start, or else by its number of records.
#include "runtime/sources/folder/merged_files.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "runtime/files/checksum.hpp"
#include "runtime/sources/text/file_content.hpp"
#include "runtime/state/afresh.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kMostOpeningBytes = 4096;
// The source searches this much text, so a whole opening fits in after a short file.
constexpr std::size_t kSearchedForOpenings = 2 * kMostOpeningBytes;
// Of the known files that begin with the same line, only this many are compared.
constexpr std::size_t kMostEqualFirstLines = 8;
// This many equal lines in a row are no coincidence. Fewer ones must make up half of the searched text.
constexpr std::uint64_t kConvincingLines = 8;
// A file is unusually long if it has more records than this many files before it. Small numbers are often equal by
// chance, so a file with less than kConvincingRecords must be the longest of all.
constexpr std::size_t kComparedLengths = 16;
constexpr std::uint64_t kConvincingRecords = 1000;
constexpr std::size_t kMostLongFiles = 4;

// Returns the complete lines that are not empty, without their ends.
std::vector<std::string_view> lines_at_start(const StartOfText& start, char line_end) {
  std::vector<std::string_view> lines;
  std::string_view text = start.text;
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  while (!text.empty()) {
    const std::size_t end = text.find(line_end);
    if (end == std::string_view::npos && !start.is_all) break;
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (!line.empty()) lines.push_back(line);
  }
  return lines;
}

FileOpening opening_of_lines(std::span<const std::uint64_t> lines) {
  if (lines.empty()) return {};
  Checksum all;
  for (const std::uint64_t line : lines) all.add(line);
  return {.lines = lines.size(), .first = lines.front(), .all = all.all_bits()};
}

std::string with_further_files(const std::string& first, std::size_t files) {
  return "'" + first + "'" + (files > 1 ? " and " + std::to_string(files - 1) + " more" : "");
}

}  // namespace

MergedFiles::MergedFiles(const FileSetup& setup, const FilePattern& pattern)
    : setup_(setup),
      pattern_(pattern),
      line_end_(setup.make_parser && !setup.make_reader ? setup.make_parser()->record_end() : std::nullopt) {}

FileOpening MergedFiles::examine(File file, const InputFile& content, HasLeft has_left) {
  if (file.records == 0) return {};
  bool has_warned = false;
  if (line_end_) {
    const StartOfText start = start_of_text(content, kSearchedForOpenings);
    const std::vector<std::string_view> lines = lines_at_start(start, *line_end_);
    std::vector<std::uint64_t> sums;
    sums.reserve(lines.size());
    for (const std::string_view line : lines) sums.push_back(Checksum().add(line).all_bits());
    // In a short file, the lines that are no records are the header. In a long one, the first line may be.
    const std::size_t begin = start.is_all ? lines.size() - std::min<std::uint64_t>(lines.size(), file.records)
                                           : std::min<std::size_t>(lines.size(), 1);
    std::size_t end = begin;
    for (std::size_t bytes = 0; end < lines.size(); ++end) {
      bytes += lines[end].size() + 1;
      if (bytes > kMostOpeningBytes) break;
    }
    file.opening = opening_of_lines(std::span(sums).subspan(begin, end - begin));
    has_warned = warn_of_lines(file, sums, has_left);
  }
  add_opening(file);
  if (note_length(file.records) && !has_warned && !warn_of_length(file, left_)) long_files_.push_back({file});
  return file.opening;
}

void MergedFiles::add(const File& file) {
  if (file.records == 0) return;
  add_opening(file);
  if (note_length(file.records)) long_files_.push_back({file});
}

void MergedFiles::clear() {
  entries_.clear();
  newest_.clear();
  lengths_.clear();
  most_records_ = 0;
  long_files_.clear();
}

void MergedFiles::add_opening(const File& file) {
  if (file.opening.is_empty()) return;
  entries_.push_back({file, std::exchange(newest_[file.opening.first], evicted_ + entries_.size() + 1)});
  if (entries_.size() <= kMostOpenings) return;
  ++evicted_;
  const std::uint64_t line = entries_.front().file.opening.first;
  if (newest_.at(line) == evicted_) newest_.erase(line);
  entries_.pop_front();
}

// Returns whether the next file is unusually long, and then makes room for it in long_files_.
bool MergedFiles::note_length(std::uint64_t records) {
  const bool is_long = !lengths_.empty() && records > std::ranges::max(lengths_) &&
                       (records >= kConvincingRecords || records > most_records_);
  most_records_ = std::max(most_records_, records);
  lengths_.push_back(records);
  if (lengths_.size() > kComparedLengths) lengths_.pop_front();
  if (is_long && long_files_.size() >= kMostLongFiles) long_files_.pop_front();
  return is_long;
}

// Returns the longest known file with whose opening these lines begin, or null.
const MergedFiles::File* MergedFiles::find_at(std::span<const std::uint64_t> lines, std::uint64_t most_records) const {
  const auto newest = newest_.find(lines.front());
  const File* longest = nullptr;
  std::uint64_t number = newest != newest_.end() ? newest->second : 0;
  for (std::size_t tried = 0; number > evicted_ && tried < kMostEqualFirstLines; ++tried) {
    const auto& [file, previous] = entries_[number - evicted_ - 1];
    number = previous;
    if (file.records > most_records || file.opening.lines > lines.size()) continue;
    if (longest != nullptr && longest->records >= file.records) continue;
    if (opening_of_lines(lines.first(file.opening.lines)).all == file.opening.all) longest = &file;
  }
  return longest;
}

bool MergedFiles::warn_of_lines(const File& file, std::span<const std::uint64_t> lines, HasLeft has_left) const {
  std::vector<const File*> parts;
  std::vector<std::uint64_t> known;  // the lines of these parts
  for (std::size_t at = 0; at < lines.size();) {
    const File* const part = find_at(lines.subspan(at), file.records);
    // A file that only equals another one is no merge. Two days may have the same records.
    if (part != nullptr && part->records == file.records) return false;
    const auto passed = lines.subspan(at, part != nullptr ? part->opening.lines : 1);
    at += passed.size();
    if (part == nullptr || std::ranges::find(parts, part) != parts.end()) continue;
    parts.push_back(part);
    known.insert(known.end(), passed.begin(), passed.end());
  }
  if (parts.empty()) return false;
  // One line proves little, even if it is repeated, unless its file has left.
  const bool is_one_line = std::ranges::adjacent_find(known, std::not_equal_to()) == known.end();
  if (is_one_line && !has_left(parts.front()->name)) return false;
  const auto rows = static_cast<std::size_t>(std::ssize(lines) - std::ranges::count(lines, lines.front()));
  const auto is_convincing = [](const File* part) { return part->opening.lines >= kConvincingLines; };
  if (2 * known.size() < rows && std::ranges::none_of(parts, is_convincing)) return false;
  warn(file, "repeats records of " + with_further_files(parts.front()->name, parts.size()));
  return true;
}

void MergedFiles::Parts::add(const File& file) {
  if (files++ == 0) first = file.name;
  records += file.records;
  modified = std::max(modified, file.modified);
  lack_openings = lack_openings || file.opening.is_empty();
}

// If all files have openings, their lines have decided.
bool MergedFiles::Parts::add_up_to(const File& file) const {
  return files > 1 && records == file.records && modified <= file.modified &&
         (lack_openings || file.opening.is_empty());
}

void MergedFiles::note_departure(const File& file) {
  if (file.records == 0) return;
  leaving_.add(file);
  std::erase_if(long_files_, [&file](const LongFile& each) { return each.file.name == file.name; });
  for (LongFile& each : long_files_) each.parts.add(file);
}

void MergedFiles::end_look() {
  if (leaving_.files == 0) return;
  left_ = std::exchange(leaving_, {});
  std::erase_if(long_files_, [this](const LongFile& each) {
    return warn_of_length(each.file, each.parts) || warn_of_length(each.file, left_);
  });
}

bool MergedFiles::warn_of_length(const File& file, const Parts& parts) const {
  if (!parts.add_up_to(file)) return false;
  warn(file,
       "has as many records as the files that have left the folder, " + with_further_files(parts.first, parts.files));
  return true;
}

void MergedFiles::warn(const File& file, const std::string& evidence) const {
  warn_of_input(setup_.subject_of(pattern_.path_of(file.name)) + ": the file may have been merged from files that " +
                "were read already. It " + evidence + ". If it was merged, those records come twice. Then keep " +
                "either the parts or the merged file out of the pattern, and " + kStartAfresh);
}

}  // namespace penstock::detail
