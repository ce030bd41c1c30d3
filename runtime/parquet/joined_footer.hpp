// Lets to_parquet() join small Parquet files into one without decoding them. Workers compress their rows as such small
// files, and the sink copies their row groups into its own file. The footer of a Parquet file lists the offsets of all
// row groups, so the joined file needs a footer with corrected offsets. These functions cut a small file into its
// groups and its footer, and add a copied group to the new footer.
#pragma once

#include <parquet/metadata.h>

#include <cstdint>
#include <string_view>

namespace penstock::detail {

// The row groups and the footer of a complete Parquet file that a worker has made. That file has no page index.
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
