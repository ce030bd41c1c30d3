// Makes the footer of a Parquet file whose row groups were copied from several files. Workers compress their rows as
// small Parquet files, and to_parquet() joins these without decoding them.
#pragma once

#include <parquet/metadata.h>

#include <cstdint>
#include <string_view>

namespace penstock::detail {

// The parts of a complete Parquet file without a page index.
struct PackedGroups {
  // Throws if the bytes are no such file.
  static PackedGroups of(std::string_view file);
  static constexpr std::int64_t kStart = 4;  // the offset of the groups in their file

  std::string_view groups;
  std::string_view footer;  // reaches to the end of the file
};

// Adds a row group whose pages are `shift` bytes later than `group` says. It keeps the statistics, but has no page
// index, because that contains offsets. Throws if the columns differ.
void append_moved_group(parquet::FileMetaData& footer, const parquet::RowGroupMetaData& group, std::int64_t shift);

}  // namespace penstock::detail
