// Decides which columns to_parquet() makes of a struct, and encodes each row as bytes. A Parquet file cannot be
// continued after a crash, so the rows first wait in this encoding in the *spool*, a store on disk. When a file has all
// its rows, a ColumnBuilder turns these bytes into columns.
//
// These bytes outlive the program, so their format is fixed: see runtime/formats/rolled-state.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "penstock/detail/formats/shape.hpp"

namespace penstock::detail {

inline constexpr std::int64_t kNanosOfParquetDay = std::int64_t{86'400} * 1'000'000'000;

// Describes one column, and its nested columns in `parts`. The outermost layout is the whole row. A layout does not
// change after of() has returned it, so threads may share it.
struct RowLayout {
  // Arrow counts the bytes and items of a column with 32 bits.
  static constexpr std::size_t kMostRowBytes = std::size_t{256} << 20;

  enum class Type : std::uint8_t { kBool, kNumber, kDecimal, kDate, kTimestamp, kText, kList, kMap, kStruct };

  // Returns the layout of a row. Throws Error if Parquet has no such type.
  static RowLayout of(const Shape& row);

  // Appends the bytes of a row. Throws Error for a value that Parquet cannot store, and then leaves `out` as it was.
  void encode(const void* row, std::string& out) const;
  // Returns the names and types as a text, such as "{id:i64,tags:?[text]}".
  std::string signature() const;

  std::string name;
  std::string path;  // for messages
  // This is the offset of the member in its struct, in bytes.
  std::ptrdiff_t offset = 0;
  // If the member is a std::optional, this describes that optional. Otherwise it is null.
  const Shape* optional = nullptr;
  const Shape* shape = nullptr;  // the shape of the value, within the optional if there is one
  Type type = Type::kStruct;
  std::size_t width = 0;  // the bytes of a value, for the types before kText
  std::int64_t unit = 0;  // the unit of a date or timestamp, in nanoseconds
  // One tick of the member's time has this many units. For a time in seconds, it is 1,000, because Parquet's coarsest
  // timestamps count milliseconds.
  std::int64_t units_of_tick = 1;
  std::vector<RowLayout> parts;  // the members, or one item. The item of a map is a struct of key and value.
};

}  // namespace penstock::detail
