// Applies the user's list of keys and options to the struct that JSON is read into, and notices keys that seem to be
// misnamed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/formats/folder_columns.hpp"
#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

// The names and spellings of the members of the outermost struct. Nested structs keep their own names. The object does
// not change after its construction, so threads may share it.
class JsonKeys {
 public:
  JsonKeys() = default;
  // Throws Error for invalid options, or if `shape` is no struct with the listed members.
  template <class Options>
  JsonKeys(const std::string& subject, const Shape& shape, const CsvMembers& listed, const Options& options, bool warns)
      : usual_(subject, options, warns), listed_(listed) {
    for (const CsvMember& key : listed_) rename(subject, shape, key, Spelling(subject, options, warns, key.options));
    if constexpr (requires { options.file_name; }) leave_out(subject, shape, options.file_name.offset);
  }
  JsonKeys(const JsonKeys&) = delete;
  JsonKeys& operator=(const JsonKeys&) = delete;

  const Spelling& usual() const { return usual_; }
  // Returns the members of the struct under the names of their keys, without the member of the option file_name.
  std::span<const MemberShape> members(const Shape& shape) const {
    return members_.empty() ? shape.members() : members_;
  }
  const Spelling& spelling(std::size_t member) const { return spellings_.empty() ? usual_ : spellings_[member]; }
  FolderColumns in_folders(const Shape& shape, const std::string& source, const std::string& file) const;

 private:
  void copy_members(const Shape& shape);
  void leave_out(const std::string& subject, const Shape& shape, std::ptrdiff_t offset);
  void rename(const std::string& subject, const Shape& shape, const CsvMember& key, Spelling spelling);

  Spelling usual_;
  CsvMembers listed_;  // owns the names to which members_ refers
  std::vector<MemberShape> members_;
  std::vector<Spelling> spellings_;
};

// Watches the first records of a file, to notice an optional member that stays empty because its key has another name.
// Not thread-safe.
class MissingKeys {
 public:
  static constexpr std::size_t kWatchedRecords = 1000;

  bool is_watching() const { return records_ < kWatchedRecords; }
  // Counts a record. `found` has a bit for each member that the record had.
  void add_record(std::uint64_t found);
  void add_unused(std::string_view key);
  // Returns a warning or an empty text, and stops watching.
  std::string finish(std::span<const MemberShape> members);

 private:
  std::size_t records_ = 0;
  std::uint64_t found_ = 0;
  std::vector<std::string> unused_;
};

}  // namespace penstock::detail
