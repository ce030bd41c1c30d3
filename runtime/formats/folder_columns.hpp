// Reads the columns of a dataset that are in the names of its folders, as in "day=2026-03-04/country=DE/0.csv". This is
// known as Hive partitioning.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

inline constexpr std::string_view kNullInFolder = "__HIVE_DEFAULT_PARTITION__";

// Decodes codes such as %2F, except those below `least`.
std::string without_percent_codes(std::string_view text, unsigned least = 0);

// The value of one member in all records of a file. It is parsed once, and fill() copies it into each record. Call
// check() before fill().
class FolderValue {
 public:
  FolderValue(const MemberShape& member, std::string_view coded, const Spelling& spelling);

  // Throws UnreadableFile, which begins with `subject`, if the value does not fit the member.
  void check(const std::string& subject) const;
  void fill(void* record) const;

 private:
  Refusal parse(const Spelling& given);

  const Shape* optional_;  // null unless the member is a std::optional
  const Shape* shape_;
  std::ptrdiff_t offset_;
  std::string text_;
  std::uint64_t bytes_ = 0;  // large enough for any number or time
  bool is_null_;
  std::string mistake_;
};

// The values that the path of one file has for the members of a struct. All folders below the path of the source count,
// and so do the name=value folders at its end. The innermost one wins.
class FolderColumns {
 public:
  FolderColumns() = default;
  // `source` is the file, folder or pattern that has led to `file`. Each member has a spelling.
  FolderColumns(const std::string& source, const std::string& file, std::span<const MemberShape> members,
                std::span<const Spelling> spellings);

  // Returns the value of the member with this index, or null if no folder has its name.
  const FolderValue* find(std::size_t member) const {
    const auto found = values_.find(member);
    return found != values_.end() ? &found->second : nullptr;
  }
  // Returns the value that the member has in a folder above the dataset, which find() ignores, or null.
  const FolderValue* find_above(std::size_t member) const {
    const auto found = above_.find(member);
    return found != above_.end() ? &found->second : nullptr;
  }

 private:
  std::map<std::size_t, FolderValue> values_;
  std::map<std::size_t, FolderValue> above_;
};

}  // namespace penstock::detail
