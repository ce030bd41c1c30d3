// to_parquet() receives rows, but Arrow's Parquet writer takes whole columns. A ColumnBuilder turns the former into the
// latter: the rows {1, "a"} and {2, "b"} become the arrays [1, 2] and ["a", "b"]. It reads the rows as bytes from the
// *spool*, where they wait on disk for their file. RowLayout defines these bytes.
#pragma once

#include <arrow/buffer_builder.h>
#include <arrow/type_fwd.h>

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "penstock/parquet/to_parquet.hpp"
#include "runtime/parquet/row_layout.hpp"

namespace penstock::detail {

// Collects the values of one column, and has a builder for each part of a nested column. The outermost builder stands
// for the whole row. It keeps its memory between row groups. Not thread-safe.
class ColumnBuilder {
 public:
  // The layout must outlive the builder. `is_bound_of_window` says that the column is the start or the end of a window.
  // Such times are rounded down to microseconds by default.
  ColumnBuilder(const RowLayout& layout, const ToParquetOptions& options, bool is_bound_of_window = false);

  // Returns Arrow's name and type of the column.
  const std::shared_ptr<arrow::Field>& field() const { return field_; }
  std::int64_t length() const { return length_; }

  // Moves one struct from the start of `bytes` to the column. Throws Error if the bytes end too early.
  void take_struct(std::string_view& bytes);
  // Converts the times to the units of their columns. Call it once before view(). Returns whether digits were lost.
  bool round_times();
  // Returns the column as an array, which refers to the memory of the builder and is valid until its next change.
  std::shared_ptr<arrow::ArrayData> view() const;
  void clear();

 private:
  void take_value(std::string_view& bytes);
  void take_items(std::string_view& bytes, std::uint32_t count);
  void add_null();
  void add_offset();

  const RowLayout& layout_;
  const bool drops_nanoseconds_;
  std::vector<ColumnBuilder> parts_;
  std::shared_ptr<arrow::Field> field_;
  std::int64_t length_ = 0;
  // The next three members have Arrow's layout: which optional values are not null, where each text or list ends, and
  // the bytes of the values.
  std::vector<std::uint8_t> present_;  // a byte for each value
  std::vector<std::int32_t> offsets_ = {0};
  arrow::BufferBuilder values_;
};

}  // namespace penstock::detail
