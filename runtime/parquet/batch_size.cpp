// Estimates how many rows of a Parquet file fit into one batch, so that long texts and lists cannot exhaust the memory.
#include "runtime/parquet/batch_size.hpp"

#include <parquet/arrow/schema.h>
#include <parquet/column_page.h>
#include <parquet/column_reader.h>
#include <parquet/size_statistics.h>

#include <algorithm>
#include <cstring>

namespace penstock::detail {
namespace {

// A batch aims at this size after decoding.
constexpr double kBytesOfParquetBatch = 8 << 20;
constexpr double kMostRowsOfBatch = 4096;  // so that the columns of a batch stay in the cache
// All long values of a group may be neighbours. So a larger group than this gets fewer rows, whatever their average
// size.
constexpr double kHarmlessGroupBytes = 128 << 20;
// That precaution alone never makes a batch smaller than this.
constexpr double kFewestCautiousRows = 256;

// Returns the size of the longest text in the dictionary of a column, or 0. In the page, each text follows its length.
std::uint32_t longest_in_dictionary(parquet::RowGroupReader& group, int leaf) {
  const std::unique_ptr<parquet::PageReader> pages = group.GetColumnPageReader(leaf);
  const std::shared_ptr<parquet::Page> page = pages->NextPage();
  if (!page || page->type() != parquet::PageType::DICTIONARY_PAGE) return 0;
  std::uint32_t longest = 0;
  std::uint32_t size = 0;
  for (std::int64_t at = 0; at + 4 <= page->size(); at += std::int64_t{4} + size) {
    std::memcpy(&size, page->data() + at, sizeof size);
    longest = std::max(longest, size);
  }
  return longest;
}

bool has_encoding(const parquet::ColumnChunkMetaData& chunk, parquet::Encoding::type encoding) {
  return std::ranges::count(chunk.encodings(), encoding) > 0;
}

// Returns the size of a column's texts in one group after decoding. Without statistics, it assumes that each value is
// the longest text of the dictionary.
double decoded_text_bytes(parquet::RowGroupReader& group, int leaf, const parquet::ColumnChunkMetaData& chunk) {
  if (const auto sizes = chunk.size_statistics()) {
    if (const auto bytes = sizes->unencoded_byte_array_data_bytes) return static_cast<double>(*bytes);
  }
  const bool has_dictionary = has_encoding(chunk, parquet::Encoding::RLE_DICTIONARY) ||
                              has_encoding(chunk, parquet::Encoding::PLAIN_DICTIONARY);
  return static_cast<double>(chunk.total_uncompressed_size()) +
         static_cast<double>(chunk.num_values()) * (has_dictionary ? longest_in_dictionary(group, leaf) : 0);
}

// A dictionary does not count, because fewer rows would not shrink it.
double bytes_of_array(const arrow::ArrayData& array) {
  double bytes = 0;
  for (const auto& buffer : array.buffers) bytes += buffer ? static_cast<double>(buffer->size()) : 0;
  for (const auto& child : array.child_data) bytes += bytes_of_array(*child);
  return bytes;
}

std::int64_t rows_that_fit(std::int64_t rows, double their_bytes) {
  return static_cast<std::int64_t>(
      std::clamp(kBytesOfParquetBatch * static_cast<double>(rows) / std::max(their_bytes, 1.0), 1.0, kMostRowsOfBatch));
}

}  // namespace

void BatchSize::begin_group(parquet::arrow::FileReader& file, int group, const std::vector<int>& leaves) {
  const std::shared_ptr<parquet::RowGroupReader> reader = file.parquet_reader()->RowGroup(group);
  double even_bytes = 0;  // each row has the same share of these bytes
  double uneven_bytes = 0;
  bool has_prefixes = false;  // with prefixes, a text may repeat its predecessor in a few bits
  for (const int leaf : leaves) {
    const auto chunk = reader->metadata()->ColumnChunk(leaf);
    const parquet::ColumnDescriptor& column = *file.manifest().descr->Column(leaf);
    // Each value takes at least 8 bytes. A column with a repetition level is in a list, so its rows differ in size.
    (column.max_repetition_level() > 0 ? uneven_bytes : even_bytes) +=
        static_cast<double>(chunk->num_values()) * std::max(column.type_length(), 8);
    // Only texts that are decoded add further bytes. A column that Arrow keeps as a dictionary has only an index for
    // each row.
    const bool stays_coded =
        file.manifest().column_index_to_field.at(leaf)->field->type()->id() == arrow::Type::DICTIONARY;
    if (column.physical_type() != parquet::Type::BYTE_ARRAY || stays_coded) continue;
    uneven_bytes += decoded_text_bytes(*reader, leaf, *chunk);
    has_prefixes = has_prefixes || has_encoding(*chunk, parquet::Encoding::DELTA_BYTE_ARRAY);
  }
  const double cautious = kMostRowsOfBatch * kHarmlessGroupBytes / std::max(uneven_bytes, kHarmlessGroupBytes);
  most_ = std::min(rows_that_fit(reader->metadata()->num_rows(), even_bytes + uneven_bytes),
                   static_cast<std::int64_t>(std::max(cautious, kFewestCautiousRows)));
  // With prefixes, the footer says little about the decoded size. So the first batch has one row, and learn_from() lets
  // each further one grow by at most a factor of 8.
  rows_ = has_prefixes ? 1 : most_;
}

void BatchSize::learn_from(const arrow::ArrayData& batch) {
  rows_ = std::min({most_, 8 * rows_, rows_that_fit(batch.length, bytes_of_array(batch))});
}

}  // namespace penstock::detail
