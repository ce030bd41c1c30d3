#include "runtime/parquet/batch_cursor.hpp"

#include <arrow/array/data.h>
#include <arrow/io/file.h>
#include <arrow/memory_pool.h>
#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

namespace penstock::detail {
namespace {

constexpr std::int64_t kRowsOfParquetBatch = 4096;  // its columns stay in the cache
constexpr std::int64_t kReadBytesOfColumn = std::int64_t{64} << 10;

}  // namespace

BatchCursor::BatchCursor(int descriptor, arrow::TimeUnit::type int96_unit) {
  arrow::MemoryPool* const pool = arrow::system_memory_pool();
  parquet::ReaderProperties pages(pool);
  pages.enable_buffered_stream();
  pages.set_buffer_size(kReadBytesOfColumn);
  pages.set_page_checksum_verification(true);
  parquet::ArrowReaderProperties arrays(/*use_threads=*/false);
  arrays.set_pre_buffer(false);
  arrays.set_batch_size(kRowsOfParquetBatch);
  arrays.set_coerce_int96_timestamp_unit(int96_unit);
  arrays.set_arrow_extensions_enabled(false);

  const int copy = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  if (copy < 0) throw std::system_error(errno, std::generic_category());
  PARQUET_ASSIGN_OR_THROW(const auto file, arrow::io::ReadableFile::Open(copy, pool));
  parquet::arrow::FileReaderBuilder builder;
  PARQUET_THROW_NOT_OK(builder.Open(file, pages));
  PARQUET_ASSIGN_OR_THROW(reader_, builder.memory_pool(pool)->properties(arrays)->Build());

  const std::shared_ptr<parquet::FileMetaData> footer = reader_->parquet_reader()->metadata();
  std::int64_t left = footer->num_rows();
  for (int group = 0; group < footer->num_row_groups() && left >= 0; ++group) {
    const std::int64_t count = footer->RowGroup(group)->num_rows();
    left = count < 0 ? -1 : left - count;
    starts_.push_back(rows() + groups_.emplace_back(count));
  }
  if (left != 0) throw parquet::ParquetException("its row groups do not add up to its number of rows");
}

BatchCursor::Batch BatchCursor::batch_with(std::uint64_t row, const std::vector<int>& leaves) {
  std::unique_ptr<arrow::RecordBatchReader> group = std::move(group_);  // it is not used again after an error
  if (!group || row < next_ || row >= group_end_) {
    const auto end = std::ranges::upper_bound(starts_, row);
    next_ = *(end - 1);
    group_end_ = *end;
    group.reset();
    PARQUET_ASSIGN_OR_THROW(group,
                            reader_->GetRecordBatchReader({static_cast<int>(end - starts_.begin()) - 1}, leaves));
  }
  for (;;) {
    PARQUET_ASSIGN_OR_THROW(const auto batch, group->Next());
    if (!batch || batch->num_rows() <= 0) throw parquet::ParquetException("a row group ends too early");
    const std::uint64_t begin = std::exchange(next_, next_ + static_cast<std::uint64_t>(batch->num_rows()));
    if (next_ <= row) continue;
    PARQUET_THROW_NOT_OK(batch->Validate());
    group_ = std::move(group);
    return {arrow::ArrayData::Make(arrow::struct_(batch->schema()->fields()), batch->num_rows(), {nullptr},
                                   batch->column_data(), 0),
            begin, next_};
  }
}

}  // namespace penstock::detail
