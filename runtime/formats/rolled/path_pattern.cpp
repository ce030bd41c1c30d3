// Parses a pattern such as "out/shop={key}/%F.csv", and makes the path of each row's file from it. Keys are encoded as
// in a URL, so that no key can leave its folder or hide a file.
#include "runtime/formats/rolled/path_pattern.hpp"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "penstock/detail/utf8.hpp"
#include "penstock/error.hpp"
#include "runtime/files/file_identity.hpp"
#include "runtime/files/object_store.hpp"
#include "runtime/files/unfinished_names.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/folder_columns.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::detail {
namespace {

// Stands for a key that is null. No text has this encoding, because brackets get percent codes.
constexpr std::string_view kNullInPath = "(null)";

// Whether this character of a key needs no percent code. A leading dot or underscore needs one, because readers of
// datasets skip such names. So does the dot of ".part" and ".shard", or the path could equal one of another key.
bool is_safe_in_path(std::string_view key, std::size_t at) {
  const char c = key[at];
  if (c == '.') return at > 0 && !key.substr(at).starts_with(".part") && !key.substr(at).starts_with(".shard");
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || (c == '_' && at > 0);
}

// Shortens a name that is too long, by decoding the percent codes of bytes above ASCII. Each such code takes three
// bytes, and other programs also read names without them. The name stays as it is if the result would not be printable.
std::string with_plain_letters(const std::string& name) {
  const std::string plain = without_percent_codes(name, 0x80);
  std::string visible = plain;
  std::erase(visible, '\0');
  return printable(visible) == visible ? plain : name;
}

}  // namespace

void RowLabel::add_text(std::string_view key) {
  constexpr std::string_view kHexDigits = "0123456789ABCDEF";
  for (std::size_t at = 0; at < key.size(); ++at) {
    const auto byte = static_cast<unsigned char>(key[at]);
    if (is_safe_in_path(key, at)) {
      keys += key[at];
    } else {
      keys += {'%', kHexDigits[byte / 16U], kHexDigits[byte % 16U]};
    }
  }
  keys += '/';
}

void RowLabel::add_cell(const Shape& shape, const void* key) {
  if (shape.kind != Shape::Kind::kOptional) {
    std::string text;
    write_cell(shape, key, text);
    return add_text(text);
  }
  const std::size_t before = keys.size();
  shape.each(key, [&](const void*, const void* item) { add_cell(shape.item(), item); });
  if (keys.size() == before) keys.append(kNullInPath) += '/';
}

namespace rolling {

// Checks and parses the pattern, and then divides it into the root folder and the rest.
PathPattern::PathPattern(const RolledTarget& target, const std::string& time_zone)
    : subject_(std::string(target.format.kind) + "('" + target.pattern.c_str() + "')"), pieces_(1) {
  const bool is_of_objects = is_object_path(target.pattern);
  check_object_path(subject_, target.pattern);
  const std::string file = std::filesystem::path(target.pattern).filename();
  if (file.empty() || file == "." || file == ".." || target.pattern == "-" ||
      target.pattern.find('\0') != std::string::npos)
    refuse("the path must end with the name of a file");
  if (is_of_objects) {
    if (target.pattern.rfind('/') < kObjectScheme.size()) refuse("the path must end with the name of a file");
  } else if (target.pattern.find("://") != std::string::npos) {
    refuse("a URL must begin with s3://. For another storage, write to a folder and upload its files");
  }
  if (!time_zone.empty() && !absl::LoadTimeZone(time_zone, &zone_))
    refuse("the time zone " + quoted_start(time_zone) +
           " is unknown. Use a name such as Europe/Berlin, and install tzdata");
  std::error_code missing;
  const auto status = std::filesystem::status(target.pattern, missing);
  if (!missing && !is_regular_file(status))
    refuse("the path names a folder or a device. It must end with the name of a file");
  // The path of a single file has no fields. If it is a link, the sink replaces the target of that link.
  if (target.is_whole_file) {
    pieces_[0].text = missing ? target.pattern : real_path(target.pattern).string();
  } else {
    parse(target.pattern);
  }
  if (target.has_time && times_.empty()) refuse("the pattern needs a field for the time, such as %F or %H");
  if (!target.has_time && !times_.empty())
    refuse("the pattern has a time, so rolled_by() needs a time point, such as std::chrono::sys_seconds or sys_days");
  if (times_.find('M') != std::string::npos && times_.find('H') == std::string::npos)
    refuse("the pattern has the minute %M without the hour %H. The month is %m");
  if (keys_.size() != target.keys) {
    refuse(absl::StrCat("the pattern needs one field like {key} for each key of rolled_by() and by(). It has ",
                        keys_.size(), " instead of ", target.keys));
  }
  if (!has_part_) reserve_number();
  // The root is the text up to the last slash before the first field, or before the zero byte for the part's number.
  // Without such a slash, `folder` is 0.
  std::string& first = pieces_[0].text;
  const std::size_t folder = first.rfind('/', first.find('\0')) + 1;
  root_ = is_of_objects ? std::filesystem::path(first.substr(0, folder))
                        : std::filesystem::absolute(first.substr(0, folder) + "file").parent_path();
  below_root_ = target.pattern;
  // The root may have had escapes such as %%, so its length in the pattern is found by counting slashes.
  for (auto slashes = std::ranges::count(first.substr(0, folder), '/'); slashes > 0; --slashes)
    below_root_.erase(0, below_root_.find('/') + 1);
  if (target.is_whole_file) below_root_ = file;
  first.erase(0, folder);
  example();  // checks the length
}

void PathPattern::parse(std::string_view pattern) {
  for (std::size_t used = 0; !pattern.empty(); pattern.remove_prefix(used)) {
    used = 2;
    if (pattern.starts_with("%%") || pattern.starts_with("{{") || pattern.starts_with("}}")) {
      pieces_.back().text += pattern[0];
    } else if (pattern[0] == '%') {
      add_time(pattern.substr(1, 1));
    } else if (pattern[0] == '{') {
      used = pattern.find('}') + 1;
      if (used == 0) refuse("the pattern has a { without a }. Write {{ for the character itself");
      add_named(pattern.substr(1, used - 2));
    } else {
      pieces_.back().text += pattern[0];
      used = 1;
    }
  }
}

void PathPattern::add_time(std::string_view field) {
  if (field == "F") return parse("%Y-%m-%d");
  if (field == "R") return parse("%H:%M");
  if (field == "T") return parse("%H:%M:%S");
  if (field.find_first_of("YymdjHMS") != 0)
    refuse("the field %" + std::string(field) + " is unknown. Use %F, %Y, %y, %m, %d, %j, %H, %M, %S or %%");
  times_ += pieces_.back().time = field[0];
  pieces_.emplace_back();
}

// Adds a field in braces. Each name except "part" is a key, and a repeated name is the same key.
void PathPattern::add_named(std::string_view name) {
  if (name == "part") {
    if (std::exchange(has_part_, true)) refuse("the pattern has {part} twice");
    pieces_.back().text += '\0';
    return;
  }
  const auto index = static_cast<std::size_t>(std::ranges::find(keys_, name) - keys_.begin());
  if (index == keys_.size()) keys_.emplace_back(name);
  pieces_.back().key = index + 1;
  pieces_.emplace_back();
}

// Inserts the zero byte for the part's number into a pattern without {part}. The number comes before the extension, so
// that *.csv.gz matches all parts.
void PathPattern::reserve_number() {
  std::string& text = pieces_.back().text;
  const std::size_t end = text.ends_with(".gz") || text.ends_with(".zst") ? text.rfind('.') : text.size();
  const std::size_t dot = text.substr(0, end).find_last_of("./");
  text.insert(dot != std::string::npos && text[dot] == '.' ? dot : end, 1, '\0');
}

void PathPattern::refuse(const std::string& why) const { throw Error(subject_ + ": " + why); }

Period PathPattern::period_of(std::int64_t seconds) const {
  if (times_.empty()) return {};
  const absl::CivilSecond civil = zone_.At(absl::FromUnixSeconds(seconds)).cs;
  if (civil.year() < 0 || civil.year() > 9999)
    refuse(absl::StrCat("the row is of the year ", civil.year(), ". Check the unit of its time"));
  // The smallest field sets the period. Days, months and years differ in length, so they need the calendar.
  if (has("HMS")) {
    const int length = has("S") ? 1 : has("M") ? 60 : 3600;
    const std::int64_t start = seconds - (civil.minute() * 60 + civil.second()) % length;
    return {start, start + length};
  }
  const auto whole = [this](auto unit) {
    return Period{absl::ToUnixSeconds(absl::FromCivil(unit, zone_)),
                  absl::ToUnixSeconds(absl::FromCivil(unit + 1, zone_))};
  };
  return has("dj")  ? whole(absl::CivilDay(civil))
         : has("m") ? whole(absl::CivilMonth(civil))
                    : whole(absl::CivilYear(civil));
}

std::string PathPattern::name_of(const RowLabel& label) const {
  constexpr std::size_t kLongestName = 230;  // leaves room for the shard and the part
  const std::vector<std::string> keys = absl::StrSplit(label.keys, '/');
  std::string name;
  for (const Piece& piece : pieces_) {
    // A key must not make a name look unfinished, because sources skip such names.
    const bool ends_folder = piece.text.starts_with('/');
    // That matters where a field ends the name of a folder or of the file. A last piece of size 1 is only the zero
    // byte.
    if (ends_folder || (&piece == &pieces_.back() && !has_part_ && piece.text.size() == 1)) {
      const std::string_view ending =
          unfinished_ending(std::string_view(name).substr(name.rfind('/') + 1), ends_folder);
      if (ending.starts_with('.')) name.replace(name.size() - ending.size(), 1, "%2E");
    }
    name += piece.text;
    if (piece.time != 0)
      name += absl::FormatTime(piece.time == 'Y' ? "%E4Y" : std::string{'%', piece.time},
                               absl::FromUnixSeconds(label.seconds), zone_);
    if (piece.key == 0) continue;
    const std::string& key = keys[piece.key - 1];
    // In a folder such as shop=7, readers of datasets expect their own word for null, and accept an empty value.
    if (name.ends_with('=')) {
      name += key == kNullInPath ? kNullInFolder : std::string_view(key);
    } else {
      name += key.empty() ? "(empty)" : key;
    }
  }
  // The limit applies to each folder and to the file's name, so a longer path is checked level by level.
  if (name.size() <= kLongestName) return name;
  std::vector<std::string> levels = absl::StrSplit(name, '/');
  for (std::string& each : levels) {
    if (each.size() > kLongestName) each = with_plain_letters(each);
    if (each.size() > kLongestName)
      refuse(
          absl::StrCat("the name ", quoted_start(each), " has more than ", kLongestName, " bytes. Use a shorter key"));
  }
  return absl::StrJoin(levels, "/");
}

// Without the field {part}, the first part has no number, and the second is named like 13.part000002.csv.
std::filesystem::path PathPattern::path_of(std::string name, std::uint64_t part) const {
  const std::string number = absl::StrCat(absl::Dec(part, absl::kZeroPad6));
  return root_ / name.replace(name.find('\0'), 1,
                              has_part_   ? number + shard_
                              : part == 1 ? shard_
                                          : shard_ + ".part" + number);
}

std::filesystem::path PathPattern::example() const {
  RowLabel label;
  for (const std::string& key : keys_) label.add_text(key);
  return path_of(name_of(label), 1);
}

std::string PathPattern::glob() const {
  std::string all;
  const auto add_text = [&all](std::string_view text) {
    for (const char c : text) {
      if (std::string_view("*?[(\\").find(c) != std::string_view::npos) all += '\\';
      all += c;
    }
  };
  add_text((real_path(root_) / "").native());
  for (const Piece& piece : pieces_) {
    add_text(piece.text);
    if (piece.time != 0) all += "+([0-9])";
    if (piece.key != 0) all += '*';
  }
  const std::size_t number = all.find('\0');
  if (!has_part_ && all[number - 1] == '*') return all.erase(number, 1);  // glibc does not match "*?(...)" correctly
  return all.replace(number, 1, has_part_ ? "+([0-9])?(.shard+([0-9]))" : "?(.shard+([0-9]))?(.part+([0-9]))");
}

// Names repeat if the full year is missing, or if a field lacks the next larger one.
bool PathPattern::repeats_names() const {
  return !has("Y") || (has("d") && !has("mj")) || (has("H") && !has("dj")) || (has("M") && !has("H")) ||
         (has("S") && !has("M"));
}

}  // namespace rolling
}  // namespace penstock::detail
