// Finds a Parquet file that an earlier run of to_parquet() has written, so that new files can keep its column types.
#include "runtime/parquet/earlier_columns.hpp"

#include <arrow/type.h>
#include <glob.h>
#include <parquet/arrow/schema.h>

#include <algorithm>
#include <exception>
#include <memory>
#include <string_view>

#include "runtime/files/followed_file.hpp"
#include "runtime/parquet/batch_cursor.hpp"

namespace penstock::detail {
namespace {

std::string escaped_for_glob(std::string_view text) {
  std::string escaped;
  for (const char c : text) {
    if (c == '*' || c == '?' || c == '[' || c == '\\') escaped += '\\';
    escaped += c;
  }
  return escaped;
}

// Turns the pattern of a sink (PathPattern) into a glob, by replacing each field such as %F or {part} with a star. A
// doubled % or brace stands for that character itself.
std::string glob_of_fields(std::string_view pattern) {
  std::string result;
  while (!pattern.empty()) {
    const bool is_doubled = pattern.starts_with("%%") || pattern.starts_with("{{") || pattern.starts_with("}}");
    const bool is_field = !is_doubled && (pattern[0] == '%' || pattern[0] == '{');
    result += is_field ? "*" : escaped_for_glob(pattern.substr(0, 1));
    // This is the index of the last character of the field, the doubled character or the plain character.
    std::size_t last = is_doubled || is_field ? 1 : 0;
    if (is_field && pattern[0] == '{') last = pattern.find('}');
    pattern.remove_prefix(std::min(last, pattern.size() - 1) + 1);
  }
  return result;
}

arrow::FieldVector columns_if_readable(const std::string& path) {
  try {
    const std::shared_ptr<FollowedFile> opened = FollowedFile::open(path, false);
    const BatchCursor file(*opened);
    arrow::FieldVector columns;
    for (const auto& column : file.schema().schema_fields) columns.push_back(column.field);
    return columns;
  } catch (const std::exception&) {
    return {};
  }
}

}  // namespace

arrow::FieldVector earlier_columns(const std::filesystem::path& folder, const std::string& pattern) {
  const std::filesystem::path all = std::filesystem::path(escaped_for_glob(folder.native())) / glob_of_fields(pattern);
  // The sink may put the number of a shard or of a part before the extension of a file.
  for (const char* const number : {"", ".shard*", ".part*"}) {
    const std::string names = (all.parent_path() / all.stem()).string() + number + all.extension().string();
    glob_t found{};
    const std::unique_ptr<glob_t, void (*)(glob_t*)> owner(&found, &::globfree);
    if (::glob(names.c_str(), 0, nullptr, &found) != 0) continue;
    for (std::size_t i = 0; i < found.gl_pathc; ++i) {
      if (auto columns = columns_if_readable(found.gl_pathv[i]); !columns.empty()) return columns;
    }
  }
  return {};
}

bool had_nanoseconds(const arrow::DataType& earlier, const arrow::DataType& now) {
  if (earlier.id() != now.id()) return false;
  if (now.id() == arrow::Type::TIMESTAMP) {
    return static_cast<const arrow::TimestampType&>(earlier).unit() == arrow::TimeUnit::NANO &&
           static_cast<const arrow::TimestampType&>(now).unit() != arrow::TimeUnit::NANO;
  }
  for (int i = 0; i < std::min(earlier.num_fields(), now.num_fields()); ++i) {
    if (had_nanoseconds(*earlier.field(i)->type(), *now.field(i)->type())) return true;
  }
  return false;
}

}  // namespace penstock::detail
