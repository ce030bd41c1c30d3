// Reads some columns of a Parquet file, a few thousand rows at a time.
#pragma once

#include <arrow/record_batch.h>
#include <parquet/arrow/reader.h>

#include <cstdint>
#include <memory>
#include <vector>

namespace penstock::detail {

// It reads on the calling thread. Throws std::exception for a damaged file, and can be used again after that. Not thread-safe.
class BatchCursor {
 public:
  // Reads the footer. It copies the descriptor.
  BatchCursor(int descriptor, arrow::TimeUnit::type int96_unit);

  const parquet::arrow::SchemaManifest& schema() const { return reader_->manifest(); }
  // The number of rows in each row group.
  const std::vector<std::uint64_t>& groups() const { return groups_; }
  std::uint64_t rows() const { return starts_.back(); }

  struct Batch {
    std::shared_ptr<arrow::ArrayData> columns;  // a struct array
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };
  // Returns the batch with this row, which must exist. `leaves` must be the same in all calls.
  Batch batch_with(std::uint64_t row, const std::vector<int>& leaves);

 private:
  std::unique_ptr<parquet::arrow::FileReader> reader_;
  std::vector<std::uint64_t> groups_;
  std::vector<std::uint64_t> starts_ = {0};
  std::unique_ptr<arrow::RecordBatchReader> group_;
  std::uint64_t next_ = 0;
  std::uint64_t group_end_ = 0;
};

}  // namespace penstock::detail
