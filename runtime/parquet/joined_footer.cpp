// Corrects the offsets in the footers of small Parquet files, so that to_parquet() can join them without decoding.
#include "runtime/parquet/joined_footer.hpp"

#include <parquet/schema.h>
#include <parquet/size_statistics.h>
#include <parquet/statistics.h>

#include <cstring>
#include <map>

#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

// Copies the description of one column of a row group, and adds `shift` to the offsets of its pages.
void copy_moved_column(const parquet::ColumnChunkMetaData& from, std::int64_t shift,
                       parquet::ColumnChunkMetaDataBuilder& to) {
  if (const auto known = from.encoded_statistics()) {
    parquet::EncodedStatistics statistics = *known;
    statistics.set_is_signed(to.descr()->sort_order() == parquet::SortOrder::SIGNED);
    to.SetStatistics(statistics);
  }
  if (const auto sizes = from.size_statistics()) to.SetSizeStatistics(*sizes);
  std::map<parquet::Encoding::type, std::int32_t> dictionary_pages;
  std::map<parquet::Encoding::type, std::int32_t> data_pages;
  for (const parquet::PageEncodingStats& pages : from.encoding_stats())
    (pages.page_type == parquet::PageType::DICTIONARY_PAGE ? dictionary_pages : data_pages)[pages.encoding] +=
        pages.count;
  const bool has_dictionary = from.has_dictionary_page();
  // The -1 says that there is no index page. The second flag says that the dictionary became too large, so that the
  // writer fell back to plain values.
  to.Finish(from.num_values(), has_dictionary ? from.dictionary_page_offset() + shift : 0, -1,
            from.data_page_offset() + shift, from.total_compressed_size(), from.total_uncompressed_size(),
            has_dictionary, has_dictionary && data_pages.contains(parquet::Encoding::PLAIN), dictionary_pages,
            data_pages);
}

}  // namespace

// A file has "PAR1", the groups, the footer, the size of the footer, and "PAR1" again.
PackedGroups PackedGroups::of(std::string_view file) {
  // This is the size of the two "PAR1" and of the number that gives the size of the footer.
  constexpr std::size_t kFrame = 12;
  std::uint32_t size = 0;
  if (file.size() >= kFrame) std::memcpy(&size, &file[file.size() - 8], sizeof size);
  if (file.size() < kFrame + size || !file.ends_with("PAR1")) throw Error("a spooled row group is damaged");
  return {file.substr(kStart, file.size() - kFrame - size), file.substr(file.size() - 8 - size)};
}

void append_moved_group(parquet::FileMetaData& footer, const parquet::RowGroupMetaData& group, std::int64_t shift) {
  // An earlier run may have had another compression.
  const auto file = parquet::FileMetaDataBuilder::Make(
      group.schema(), parquet::WriterProperties::Builder().compression(group.ColumnChunk(0)->compression())->build());
  parquet::RowGroupMetaDataBuilder& moved = *file->AppendRowGroup();
  for (int i = 0; i < group.num_columns(); ++i)
    copy_moved_column(*group.ColumnChunk(i), shift, *moved.NextColumnChunk());
  moved.set_num_rows(group.num_rows());
  moved.Finish(group.total_byte_size());
  footer.AppendRowGroups(*file->Finish());
}

}  // namespace penstock::detail
