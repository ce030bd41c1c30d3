// Turns the time and the keys of a row into the path of its file, for rolled output. With the pattern
// "out/shop={key}/%F.csv", a row of the shop 7 may go to "out/shop=7/2026-03-04.csv". {key} and %F are *fields*, which
// penstock/formats/rolled.hpp lists. If one name needs several files, these are its *parts*, numbered from 1.
// path_pattern.cpp also has the functions of RowLabel that encode a key for a path.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "penstock/detail/formats/rolled_sink.hpp"

namespace penstock::detail::rolling {

// The span of time whose rows get the same name, in seconds since 1970. The default is the period of a pattern without
// a time.
struct Period {
  bool contains(std::int64_t time) const { return start <= time && time < end; }

  std::int64_t start = INT64_MIN;
  std::int64_t end = INT64_MAX;
};

// A parsed pattern. Only set_shard() changes it after its construction.
class PathPattern {
 public:
  // Throws Error if the pattern or the time zone is invalid, or the fields do not fit the time and keys of the target.
  PathPattern(const RolledTarget& target, const std::string& time_zone);

  // The last folder before the first field. It is absolute. A folder of objects ends with a slash.
  const std::filesystem::path& root() const { return root_; }
  // The part of the pattern after root(). It stays the same if the whole folder is moved.
  const std::string& below_root() const { return below_root_; }
  // period_of() and name_of() throw Error if the row can have no file. A name is relative to the root, and has a zero
  // byte for the part's number.
  Period period_of(std::int64_t seconds) const;
  std::string name_of(const RowLabel& label) const;
  // Returns the absolute path of one part of a name from name_of().
  std::filesystem::path path_of(std::string name, std::uint64_t part) const;
  // Returns a path that the pattern could give, for checks before any row has come.
  std::filesystem::path example() const;
  // Returns a pattern for fnmatch() with FNM_EXTMATCH. It matches the real paths of all files, also those of other
  // shards.
  std::string glob() const;
  // Whether later periods get the names of earlier ones, as with "%H.csv".
  bool repeats_names() const;

  // Adds the index of the shard to all paths, so that shards do not compete for names.
  void set_shard(std::size_t index) { shard_ = ".shard" + std::to_string(index); }

 private:
  // A literal text and the field after it, which is a letter of strftime() or a key.
  struct Piece {
    std::string text = {};  // comes before the field
    char time = 0;
    std::size_t key = 0;  // counted from 1
  };

  void parse(std::string_view pattern);
  void add_time(std::string_view field);
  void add_named(std::string_view name);
  void reserve_number();
  bool has(const char* fields) const { return times_.find_first_of(fields) != std::string::npos; }
  [[noreturn]] void refuse(const std::string& why) const;

  std::string subject_;
  std::filesystem::path root_;
  std::string below_root_;
  std::vector<Piece> pieces_;      // the last one has no field
  std::string times_;              // the letters of the time fields, such as "Ymd"
  std::vector<std::string> keys_;  // the names of the key fields
  bool has_part_ = false;          // the pattern has the field {part}
  absl::TimeZone zone_;
  std::string shard_;
};

}  // namespace penstock::detail::rolling
