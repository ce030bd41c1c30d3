// Builds Arrow's columns from the encoded rows of to_parquet(). The top of row_layout.cpp describes that encoding.
#include "runtime/parquet/column_builder.hpp"

#include <arrow/array/data.h>
#include <arrow/memory_pool.h>
#include <arrow/type.h>
#include <parquet/exception.h>

#include <array>
#include <bit>
#include <cstring>
#include <utility>

#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

std::shared_ptr<arrow::DataType> arrow_number(const Shape& shape) {
  const auto step = static_cast<std::size_t>(std::countr_zero(shape.size));
  if (shape.kind == Shape::Kind::kFloat) return shape.size == sizeof(float) ? arrow::float32() : arrow::float64();
  if (shape.kind == Shape::Kind::kSigned)
    return std::array{arrow::int8(), arrow::int16(), arrow::int32(), arrow::int64()}[step];
  return std::array{arrow::uint8(), arrow::uint16(), arrow::uint32(), arrow::uint64()}[step];
}

// Returns Arrow's type for a column whose nested columns are `parts`. `unit` is that of a timestamp, in nanoseconds.
std::shared_ptr<arrow::DataType> arrow_type(const RowLayout& layout, const arrow::FieldVector& parts,
                                            std::int64_t unit) {
  using Type = RowLayout::Type;
  using Unit = arrow::TimeUnit;
  switch (layout.type) {
    case Type::kBool:
      return arrow::boolean();
    case Type::kNumber:
      return arrow_number(*layout.shape);
    case Type::kDecimal:
      return arrow::decimal128(kDecimalDigits, static_cast<std::int32_t>(layout.shape->count));
    case Type::kDate:
      return arrow::date32();
    case Type::kTimestamp:
      return arrow::timestamp(unit == 1 ? Unit::NANO : unit == 1'000 ? Unit::MICRO : Unit::MILLI, "UTC");
    case Type::kText:
      return arrow::utf8();
    case Type::kList:
      return parts.empty() ? arrow::binary() : arrow::list(parts[0]);
    case Type::kMap:
      return std::make_shared<arrow::MapType>(parts[0]);
    default:
      return arrow::struct_(parts);
  }
}

// In the spool, a list of bytes looks like a text. So it can become a binary column without a conversion.
bool is_list_of_bytes(const RowLayout& layout) {
  return layout.type == RowLayout::Type::kList && layout.parts[0].signature() == "u8";
}

[[noreturn]] void fail_short_row() { throw Error("a spooled row is damaged"); }

const char* take_spooled(std::string_view& bytes, std::size_t size) {
  if (size > bytes.size()) fail_short_row();
  bytes.remove_prefix(size);
  return bytes.data() - size;
}

[[gnu::noinline]] void grow_column(arrow::BufferBuilder& values, std::int64_t more) {
  PARQUET_THROW_NOT_OK(values.Reserve(more));
}

// Moves `size` bytes to the column. The usual sizes are written as constants, so that the compiler can inline the copy.
inline void move_spooled(std::string_view& bytes, std::size_t size, arrow::BufferBuilder& values) {
  const char* const from = take_spooled(bytes, size);
  const auto length = static_cast<std::int64_t>(size);
  if (values.length() + length > values.capacity()) grow_column(values, length);
  if (size == 8) {
    values.UnsafeAppend(from, 8);
  } else if (size == 4) {
    values.UnsafeAppend(from, 4);
  } else {
    values.UnsafeAppend(from, length);
  }
}

// Packs one byte for each value into one bit, which is how Arrow stores booleans and marks nulls.
std::shared_ptr<arrow::Buffer> bitmap_of(const std::uint8_t* bytes, std::int64_t count) {
  arrow::TypedBufferBuilder<bool> bits(arrow::system_memory_pool());
  PARQUET_THROW_NOT_OK(bits.Append(bytes, count));
  PARQUET_ASSIGN_OR_THROW(auto buffer, bits.Finish());
  return buffer;
}

}  // namespace

ColumnBuilder::ColumnBuilder(const RowLayout& layout, const ToParquetOptions& options, bool is_bound_of_window)
    : layout_(layout),
      drops_nanoseconds_(layout.unit == 1 && !options.keep_nanoseconds.value_or(!is_bound_of_window)),
      values_(arrow::system_memory_pool()) {
  // The first two members of a window are its start and its end. A binary column gets no builder for its items.
  const bool is_window = layout.shape != nullptr && layout.shape->is_window;
  arrow::FieldVector fields;
  if (!options.bytes_as_binary || !is_list_of_bytes(layout)) {
    for (const RowLayout& part : layout.parts)
      fields.push_back(parts_.emplace_back(part, options, is_window && fields.size() < 2).field());
  }
  field_ = arrow::field(layout.name, arrow_type(layout, fields, drops_nanoseconds_ ? 1'000 : layout.unit),
                        layout.optional != nullptr);
}

// Moves one value of any type from the start of `bytes` to the column.
[[gnu::always_inline]] inline void ColumnBuilder::take_value(std::string_view& bytes) {
  if (layout_.optional != nullptr) {
    if (*take_spooled(bytes, 1) == 0) return add_null();
    present_.push_back(1);
  }
  if (layout_.type == RowLayout::Type::kStruct) return take_struct(bytes);
  ++length_;
  if (layout_.width != 0) return move_spooled(bytes, layout_.width, values_);
  std::uint32_t count = 0;
  std::memcpy(&count, take_spooled(bytes, sizeof count), sizeof count);
  // Without parts, the value is a text or binary, and `count` counts bytes. Otherwise it counts the items of a list.
  if (parts_.empty()) {
    move_spooled(bytes, count, values_);
  } else {
    take_items(bytes, count);
  }
  add_offset();
}

void ColumnBuilder::take_struct(std::string_view& bytes) {
  ++length_;
  for (ColumnBuilder& part : parts_) part.take_value(bytes);
}

void ColumnBuilder::take_items(std::string_view& bytes, std::uint32_t count) {
  for (; count > 0; --count) parts_[0].take_value(bytes);
}

// Arrow stores a placeholder for each null value, and also for each member of a null struct. Nobody reads these.
void ColumnBuilder::add_null() {
  ++length_;
  if (layout_.optional != nullptr) present_.push_back(0);
  if (layout_.width != 0) {
    PARQUET_THROW_NOT_OK(values_.Append(static_cast<std::int64_t>(layout_.width), 0));
  } else if (layout_.type == RowLayout::Type::kStruct) {
    for (ColumnBuilder& part : parts_) part.add_null();
  } else {
    add_offset();
  }
}

inline void ColumnBuilder::add_offset() {
  offsets_.push_back(static_cast<std::int32_t>(parts_.empty() ? values_.length() : parts_[0].length_));
}

bool ColumnBuilder::round_times() {
  bool has_lost = false;
  for (ColumnBuilder& part : parts_) has_lost = part.round_times() || has_lost;
  for (std::int64_t row = 0; drops_nanoseconds_ && row < length_; ++row) {
    std::int64_t& time = values_.mutable_data_as<std::int64_t>()[row];
    has_lost = has_lost || time % 1'000 != 0;
    time = time / 1'000 - (time % 1'000 < 0 ? 1 : 0);
  }
  return has_lost;
}

std::shared_ptr<arrow::ArrayData> ColumnBuilder::view() const {
  using Type = RowLayout::Type;
  arrow::BufferVector buffers{layout_.optional != nullptr ? bitmap_of(present_.data(), length_) : nullptr};
  if (layout_.width == 0 && layout_.type != Type::kStruct) buffers.push_back(arrow::Buffer::Wrap(offsets_));
  if (layout_.type == Type::kBool) {
    buffers.push_back(bitmap_of(values_.data(), length_));
  } else if (parts_.empty()) {
    buffers.push_back(arrow::Buffer::Wrap(values_.data(), values_.length()));
  }
  arrow::ArrayDataVector children;
  for (const ColumnBuilder& part : parts_) children.push_back(part.view());
  return arrow::ArrayData::Make(field_->type(), length_, std::move(buffers), std::move(children));
}

void ColumnBuilder::clear() {
  length_ = 0;
  present_.clear();
  offsets_.resize(1);
  values_.Rewind(0);
  for (ColumnBuilder& part : parts_) part.clear();
}

}  // namespace penstock::detail
