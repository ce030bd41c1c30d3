// Chooses how many rows of a row group are decoded at once, so that long texts and lists do not exhaust the memory.
#pragma once

#include <arrow/array/data.h>
#include <parquet/arrow/reader.h>

#include <cstdint>
#include <vector>

namespace penstock::detail {

// Estimates the size from the footer of the file. The footer has only totals, and not always true ones. So each batch
// corrects the size of the next. Not thread-safe.
class BatchSize {
 public:
  // Throws std::exception for a damaged file.
  void begin_group(parquet::arrow::FileReader& file, int group, const std::vector<int>& leaves);
  void learn_from(const arrow::ArrayData& batch);
  std::int64_t rows() const { return rows_; }

 private:
  std::int64_t most_ = 1;  // the limit for the present row group
  std::int64_t rows_ = 1;
};

}  // namespace penstock::detail
