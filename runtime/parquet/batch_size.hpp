// Chooses how many rows of a Parquet file BatchCursor (batch_cursor.hpp) decodes at once. Many rows are faster, but
// long texts and lists could then exhaust the memory. So a batch aims at 8 MiB of decoded data, and has at most 4,096
// rows.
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
  // Makes the first estimate for a row group, of which the columns with the indices `leaves` are read. Throws
  // std::exception for a damaged file.
  void begin_group(parquet::arrow::FileReader& file, int group, const std::vector<int>& leaves);
  // Corrects the estimate by the real size of a decoded batch.
  void learn_from(const arrow::ArrayData& batch);
  // Returns the number of rows for the next batch.
  std::int64_t rows() const { return rows_; }

 private:
  std::int64_t most_ = 1;  // the limit for the present row group
  std::int64_t rows_ = 1;
};

}  // namespace penstock::detail
