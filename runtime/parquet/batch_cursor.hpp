// Reads some columns of a Parquet file, a few megabytes at a time, so that the memory does not grow with the size of a
// row group.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/parquet/group_reader.hpp"

namespace penstock::detail {

// Decodes batches of rows from any position of one file, on the calling thread. A leaf is a column without parts, and
// is named by its index in the file. Throws std::exception for a damaged file, and can be used again after that. Not
// thread-safe.
class BatchCursor {
 public:
  // Reads the footer. It copies the descriptor.
  explicit BatchCursor(int descriptor);

  const parquet::arrow::SchemaManifest& schema() const { return reader_->file().manifest(); }
  // The number of rows in each row group.
  const std::vector<std::uint64_t>& groups() const { return groups_; }
  std::uint64_t rows() const { return starts_.back(); }
  bool is_encrypted() const { return reader_->file().parquet_reader()->metadata()->is_encryption_algorithm_set(); }
  // Whether the column has any value that is not null.
  bool has_values(int leaf) const;

  // The rows from `begin` to before `end`, counted from the start of the file.
  struct Batch {
    std::shared_ptr<arrow::ArrayData> columns;  // a struct array
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    arrow::ArrayDataVector milliseconds = {};  // one array for each leaf of the type INT96: see Int96CellReader
  };
  // Returns a batch that begins with this row, which must exist. `leaves` must be the same in all calls.
  Batch batch_with(std::uint64_t row, const std::vector<int>& leaves);

 private:
  void open_group(std::uint64_t row, const std::vector<int>& leaves);

  std::shared_ptr<arrow::io::RandomAccessFile> file_;
  std::unique_ptr<GroupReader> reader_;
  std::unique_ptr<GroupReader> coarse_reader_;  // reads the INT96 columns again, in milliseconds
  std::vector<std::uint64_t> groups_;
  std::vector<std::uint64_t> starts_ = {0};
  BatchSize size_;
  bool has_failed_ = false;
  std::uint64_t next_ = 0;
  std::uint64_t group_begin_ = 0;
  std::uint64_t group_end_ = 0;
};

}  // namespace penstock::detail
