// Connects the keys of JSON objects with the members of the user's struct, for from_jsonl() and parse_json_with().
// JsonKeys applies the user's list of other names, such as {{"@t", &Entry::time}}, and the options for numbers and
// times. MissingKeys warns if the user seems to have forgotten such a name.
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
  // `listed` is the user's list of keys, and `subject` begins messages. With `warns`, suspicious values are logged.
  // Throws Error for invalid options, or if `shape` is no struct with the listed members.
  template <class Options>
  JsonKeys(const std::string& subject, const Shape& shape, const CsvMembers& listed, const Options& options, bool warns)
      : usual_(subject, options, warns), listed_(listed) {
    for (const CsvMember& key : listed_) rename(subject, shape, key, Spelling(subject, options, warns, key.options));
    if constexpr (requires { options.file_name; }) leave_out(subject, shape, options.file_name.offset);
  }
  JsonKeys(const JsonKeys&) = delete;
  JsonKeys& operator=(const JsonKeys&) = delete;

  // Returns the options for numbers and times that apply to all members without options of their own.
  const Spelling& usual() const { return usual_; }
  // Returns the members of the struct under the names of their keys, without the member of the option file_name.
  std::span<const MemberShape> members(const Shape& shape) const {
    return members_.empty() ? shape.members() : members_;
  }
  const Spelling& spelling(std::size_t member) const { return spellings_.empty() ? usual_ : spellings_[member]; }
  // Returns the values that the members get from folders such as day=2026-03-04 in the path of `file`.
  FolderColumns in_folders(const Shape& shape, const std::string& source, const std::string& file) const;

 private:
  void copy_members(const Shape& shape);
  void leave_out(const std::string& subject, const Shape& shape, std::ptrdiff_t offset);
  void rename(const std::string& subject, const Shape& shape, const CsvMember& key, Spelling spelling);

  Spelling usual_;
  CsvMembers listed_;                 // owns the names to which members_ refers
  std::vector<MemberShape> members_;  // empty unless a member is renamed or left out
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
  // Notes a key that matches no member.
  void add_unused(std::string_view key);
  // Stops watching. Returns a warning if some member was in no record and some key was unused, or else an empty text.
  std::string finish(std::span<const MemberShape> members);

 private:
  std::size_t records_ = 0;
  std::uint64_t found_ = 0;  // a bit for each member that some record has had
  std::vector<std::string> unused_;
};

}  // namespace penstock::detail
