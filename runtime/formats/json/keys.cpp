// Applies the user's other names and options for JSON keys to the members of a struct. It also makes the warning about
// an optional member that no record has a key for.
#include "runtime/formats/json/keys.hpp"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"

namespace penstock::detail {

// Copies the members of the shape before the first change, because a Shape is constant.
void JsonKeys::copy_members(const Shape& shape) {
  if (!members_.empty() || shape.kind != Shape::Kind::kStruct) return;
  members_.assign(shape.members().begin(), shape.members().end());
  spellings_.assign(members_.size(), usual_);
}

// Removes the member of the option file_name, which the source fills itself. A negative offset means there is none.
void JsonKeys::leave_out(const std::string& subject, const Shape& shape, std::ptrdiff_t offset) {
  if (offset < 0) return;
  copy_members(shape);
  const auto member = std::ranges::find(members_, offset, &MemberShape::offset);
  if (member == members_.end() || members_.size() == 1)
    throw Error(subject + ": the option file_name needs a plain struct with at least one other member");
  spellings_.erase(spellings_.begin() + (member - members_.begin()));
  members_.erase(member);
}

void JsonKeys::rename(const std::string& subject, const Shape& shape, const CsvMember& key, Spelling spelling) {
  copy_members(shape);
  const auto member = std::ranges::find(members_, key.offset, &MemberShape::offset);
  if (member == members_.end())
    throw Error(subject + ": the key " + quoted_start(key.name) + " needs a member of a plain struct");
  member->name = key.name;
  spellings_[static_cast<std::size_t>(member - members_.begin())] = std::move(spelling);
}

FolderColumns JsonKeys::in_folders(const Shape& shape, const std::string& source, const std::string& file) const {
  if (shape.kind != Shape::Kind::kStruct) return {};
  std::vector<Spelling> spellings = spellings_;
  spellings.resize(members(shape).size(), usual_);
  return {source, file, members(shape), spellings};
}

void MissingKeys::add_record(std::uint64_t found) {
  ++records_;
  found_ |= found;
}

void MissingKeys::add_unused(std::string_view key) {
  constexpr std::size_t kMostKeys = 20;  // the warning lists no more
  if (unused_.size() == kMostKeys) return;
  if (std::string quoted = quoted_start(key); std::ranges::find(unused_, quoted) == unused_.end())
    unused_.push_back(std::move(quoted));
}

std::string MissingKeys::finish(std::span<const MemberShape> members) {
  const std::size_t records = std::exchange(records_, kWatchedRecords);
  const std::vector<std::string> unused = std::exchange(unused_, {});
  std::vector<std::string> missing;
  for (std::size_t i = 0; i < members.size(); ++i) {
    if ((found_ >> i & 1U) == 0) missing.push_back(quoted_start(members[i].name));
  }
  if (records == 0 || missing.empty() || unused.empty()) return "";
  return "no record so far has a key for the optional " + absl::StrJoin(missing, ", ") + ". The unused keys are " +
         absl::StrJoin(unused, ", ") + ". To read one of them, give from_jsonl() a list of keys";
}

}  // namespace penstock::detail
