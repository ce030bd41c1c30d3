// Arrow decodes a Parquet file into one array for each column, but from_parquet() emits the program's structs. A
// ColumnReader copies values from one such array into one member of these structs, and converts them: for example, from
// a column of INT32 into a member `double price`.
//
// Readers are no templates of the struct. They get the address of a member, and a Shape that describes its type. For
// each file, a ReadPlan (read_plan.hpp) makes a tree of readers that mirrors the nesting of the struct.
#pragma once

#include <arrow/array/data.h>
#include <arrow/util/bit_util.h>

#include <cstdint>
#include <cstring>
#include <memory>
#include <string>

#include "penstock/detail/formats/shape.hpp"
#include "penstock/detail/sources/record_batch.hpp"
#include "runtime/formats/spelling.hpp"

namespace parquet {
class ColumnDescriptor;
}

namespace penstock::detail {

// The exception for a value or a whole column that does not fit its member.
struct Misfit {
  std::string column;  // such as "items.price"
  std::string why;
};

// Reads one column into members of one type. The ReadPlan sets the public members, and bind() gives the reader each new
// array. Not thread-safe.
class ColumnReader {
 public:
  virtual ~ColumnReader() = default;

  // Makes the reader use this array, which must live until the next call. Throws std::exception if it is damaged.
  void bind(const arrow::ArrayData& array) {
    present_ = array.MayHaveNulls() ? array.buffers[0]->data() : nullptr;
    first_ = array.offset;
    bind_values(array);
  }

  // Reads one row into the member at `to`. Throws Misfit.
  void read(std::int64_t row, void* to) {
    if (present_ == nullptr || arrow::bit_util::GetBit(present_, static_cast<std::uint64_t>(first_ + row))) {
      read_value(first_ + row, to);
    } else {
      read_null(to);
    }
  }

  // Reads consecutive rows, starting at `row`. `members` is the same member in each record of a batch. Returns the
  // number of rows read. It stops before a value that fails or warns, because the source reads such a row alone. It
  // also stops when it has copied much text, which limits the memory of a batch.
  std::size_t read_rows(std::int64_t row, RecordSpan members);

  // Reads a value that is not null. `index` counts from the start of the array's buffers.
  virtual void read_value(std::int64_t index, void* to) = 0;
  // Reads many values as a shortcut for read_rows(), if none is null. It may stop anywhere, and returns their number.
  virtual std::size_t read_values(std::int64_t /*index*/, RecordSpan /*members*/) { return 0; }
  // Whether the value leaves an optional empty, as "N/A" does for a number.
  virtual bool is_nothing(std::int64_t /*index*/) const { return false; }

  // These members give the type of the member, the name of the column for messages, the option allow_rounding, and the
  // options for numbers and times in strings.
  const Shape* shape = nullptr;
  std::string column;
  bool may_round = false;
  const Spelling* spelling = nullptr;
  std::size_t* text_bytes = nullptr;  // counts the bytes of text that all readers of the file have copied

 protected:
  virtual void bind_values(const arrow::ArrayData& array) = 0;

  void read_null(void* to) const {
    if (shape->kind == Shape::Kind::kOptional) return shape->clear(to);
    if (shape->kind == Shape::Kind::kJson) return shape->parse(to, "null");
    refuse("null", "is not allowed. To allow it, make the member a std::optional");
  }
  [[noreturn]] void refuse(const std::string& value, const std::string& why) const {
    throw Misfit{column, value + " " + why};
  }

 private:
  // The bound array has one bit for each value here, which is 0 for null. The pointer is null if the array has no
  // nulls.
  const std::uint8_t* present_ = nullptr;
  // This is the index of the array's first row within its buffers.
  std::int64_t first_ = 0;
};

// The base of the readers whose values all have the same width, such as numbers and times.
class FixedWidthReader : public ColumnReader {
 protected:
  void bind_values(const arrow::ArrayData& array) override { bytes_ = array.GetValues<std::uint8_t>(1, 0); }

  template <class T>
  T at(std::int64_t index) const {
    T value;
    std::memcpy(&value, bytes_ + static_cast<std::size_t>(index) * sizeof value, sizeof value);
    return value;
  }

  // Implements read_values() with a conversion. It stops if convert(value, result) returns false.
  template <class From, class To, class Convert>
  std::size_t convert_each(std::int64_t index, RecordSpan members, Convert convert) const {
    const std::uint8_t* const first = bytes_ + static_cast<std::size_t>(index) * sizeof(From);
    for (std::size_t i = 0; i < members.count; ++i) {
      From value;
      std::memcpy(&value, first + i * sizeof value, sizeof value);
      To result{};
      if (!convert(value, result)) return i;
      std::memcpy(members[i], &result, sizeof result);
    }
    return members.count;
  }

  const std::uint8_t* bytes_ = nullptr;
};

inline constexpr char kWouldBeRounded[] =
    "is more precise than its member. Use a more precise type, or set the option allow_rounding";

// Returns the type in which the values are stored. That is `type` itself, unless it is an extension type of Arrow,
// which wraps another one.
const arrow::DataType& storage_of(const arrow::DataType& type);

// Returns the reader for a column without parts, or null if the member cannot take its values.
std::unique_ptr<ColumnReader> cell_reader(const arrow::DataType& type, const parquet::ColumnDescriptor& column,
                                          const Shape& shape, const Spelling& spelling);

}  // namespace penstock::detail
