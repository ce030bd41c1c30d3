// Converts the values of a Parquet column into a member of the user's struct, for from_parquet(). The two types may
// differ: an INT32 column may fill an int64_t, a double or a std::string. Each pair of types has a ColumnReader
// (column_reader.hpp). This file has those for booleans, numbers and texts, and the functions of column_reader.hpp that
// they share. cell_reader(), at the end, chooses a reader, or returns null if the types do not fit. The choice is made
// once for each file, so reading a value needs few decisions.
//
// A *cell* is a single value that has no parts. A Shape describes the type of a member, and a Spelling has the user's
// options for the numbers and times of a column. A Refusal is the reason why a value does not fit its member, or null.
#include <arrow/array.h>
#include <arrow/extension_type.h>
#include <arrow/util/binary_view_util.h>
#include <arrow/util/decimal.h>
#include <arrow/util/float16.h>
#include <parquet/exception.h>
#include <parquet/schema.h>

#include <array>
#include <charconv>
#include <cmath>
#include <cstring>
#include <limits>
#include <utility>

#include "absl/strings/charconv.h"
#include "absl/strings/escaping.h"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/numbers.hpp"
#include "runtime/parquet/column_reader.hpp"
#include "runtime/parquet/row_layout.hpp"
#include "runtime/parquet/time_readers.hpp"

namespace penstock::detail {
namespace {

using CellReader = std::unique_ptr<ColumnReader>;

// The most text that one column adds to a batch of records. A dictionary may give a long text to each row.
constexpr std::size_t kMostTextBytesOfColumn = std::size_t{128} << 10;

bool is_integer_member(const Shape& shape) {
  return shape.kind == Shape::Kind::kSigned || shape.kind == Shape::Kind::kUnsigned;
}

bool is_number_member(const Shape& shape) {
  return is_integer_member(shape) || shape.kind == Shape::Kind::kFloat || shape.kind == Shape::Kind::kDecimal;
}

bool is_time_member(const Shape& shape) { return shape.kind == Shape::Kind::kTime || shape.kind == Shape::Kind::kDate; }

// Reads booleans, which Arrow stores as bits.
class BoolCellReader final : public FixedWidthReader {
  void read_value(std::int64_t index, void* to) override {
    *static_cast<bool*>(to) = arrow::bit_util::GetBit(bytes_, static_cast<std::uint64_t>(index));
  }
};

// Reads booleans into strings.
class BoolTextReader final : public FixedWidthReader {
  void read_value(std::int64_t index, void* to) override {
    *static_cast<std::string*>(to) =
        arrow::bit_util::GetBit(bytes_, static_cast<std::uint64_t>(index)) ? "true" : "false";
  }
};

// Copies values that have the same representation in the column and in the member.
template <std::size_t kBytes>
class CopyingReader final : public FixedWidthReader {
  void read_value(std::int64_t index, void* to) override {
    std::memcpy(to, bytes_ + static_cast<std::size_t>(index) * kBytes, kBytes);
  }
  std::size_t read_values(std::int64_t index, RecordSpan members) override {
    const std::uint8_t* const first = bytes_ + static_cast<std::size_t>(index) * kBytes;
    for (std::size_t i = 0; i < members.count; ++i) std::memcpy(members[i], first + i * kBytes, kBytes);
    return members.count;
  }
};

// Converts integers to another type of number, and refuses those that do not fit.
template <class T>
class IntegerCellReader final : public FixedWidthReader {
  void read_value(std::int64_t index, void* to) override {
    const T value = at<T>(index);
    if (const Refusal why = store_integer(value, *shape, to)) refuse(std::to_string(value), why);
    if (shape->kind == Shape::Kind::kFloat && !may_round && static_cast<WideInteger>(load_real(*shape, to)) != value)
      refuse(std::to_string(value), kWouldBeRounded);
  }
  std::size_t read_values(std::int64_t index, RecordSpan members) override {
    const auto convert = []<class To>(T value, To& result) {
      result = static_cast<To>(value);
      return std::in_range<To>(value);
    };
    if (shape->kind != Shape::Kind::kSigned || shape->size < sizeof(std::int32_t)) return 0;
    return shape->size == sizeof(std::int32_t) ? convert_each<T, std::int32_t>(index, members, convert)
                                               : convert_each<T, std::int64_t>(index, members, convert);
  }
};

// Reads integers into a member that is no number, by parsing their digits like a cell of a CSV file.
template <class T>
class DigitsCellReader final : public FixedWidthReader {
  void read_value(std::int64_t index, void* to) override {
    const std::string digits = std::to_string(at<T>(index));
    if (const Refusal why = read_lone_cell(digits, *shape, to, *spelling)) refuse(digits, why);
  }
};

// Returns the shortest text of the number, without an exponent unless it would be too long.
template <class Real>
std::string digits_of_real(Real value) {
  std::array<char, 40> text{};
  const auto [end, error] = std::to_chars(text.begin(), text.end(), value, std::chars_format::fixed);
  return {text.begin(), error == std::errc() ? end : std::to_chars(text.begin(), text.end(), value).ptr};
}

// Converts floating-point numbers to another type of member.
template <class T>
class RealCellReader : public FixedWidthReader {
  void read_value(std::int64_t index, void* to) override {
    const auto value = static_cast<double>(at<T>(index));
    const Refusal why = is_number_member(*shape) ? store_real(value, *shape, to)
                                                 : read_lone_cell(digits_of_real(value), *shape, to, *spelling);
    if (why != nullptr) refuse(digits_of_real(value), why);
  }
  // pandas has NaN for a missing value of any type.
  bool is_nothing(std::int64_t index) const override {
    return shape->kind != Shape::Kind::kFloat && std::isnan(static_cast<double>(at<T>(index)));
  }
};

// Reads floating-point numbers into strings. 4.0 becomes "4", so a key stays the same if pandas has turned its integers
// into doubles.
template <class T>
class RealTextReader final : public RealCellReader<T> {
  void read_value(std::int64_t index, void* to) override {
    const auto value = static_cast<double>(this->template at<T>(index));
    if (std::isnan(value)) return this->read_null(to);
    *static_cast<std::string*>(to) =
        sizeof(T) < sizeof value ? digits_of_real(static_cast<float>(value)) : digits_of_real(value);
  }
};

// Reads decimals into numbers or strings. A double is computed directly if that is exact enough, and all other values
// pass through their text.
class DecimalCellReader final : public FixedWidthReader {
 public:
  explicit DecimalCellReader(const arrow::DecimalType& type)
      : width_(type.byte_width()),
        scale_(static_cast<std::size_t>(type.scale())),
        divisor_(std::pow(10.0, type.scale())) {
    spelling_.decimal = '.';
  }

 private:
  // A double has all integers of 15 digits and the powers of ten up to this one, so their quotient is rounded only
  // once.
  static constexpr std::size_t kLargestExactScale = 22;
  static constexpr std::int64_t kSixteenDigits = 1'000'000'000'000'000;

  std::size_t read_values(std::int64_t index, RecordSpan members) override {
    if (shape->kind == Shape::Kind::kDecimal && std::cmp_equal(shape->count, scale_)) {
      return convert_any_width<std::int64_t>(index, members, [](auto value, std::int64_t& units) {
        units = static_cast<std::int64_t>(value);
        return fits_decimal(value);
      });
    }
    if (shape->kind != Shape::Kind::kFloat || shape->size != sizeof(double) || scale_ > kLargestExactScale) return 0;
    const auto divide = [divisor = divisor_](auto value, double& result) {
      const auto narrow = static_cast<std::int64_t>(value);
      result = static_cast<double>(narrow) / divisor;
      return narrow == value && narrow > -kSixteenDigits && narrow < kSixteenDigits;
    };
    return convert_any_width<double>(index, members, divide);
  }

  template <class To, class Convert>
  std::size_t convert_any_width(std::int64_t index, RecordSpan members, const Convert& convert) {
    if (width_ == sizeof(std::int32_t)) return convert_each<std::int32_t, To>(index, members, convert);
    if (width_ == sizeof(std::int64_t)) return convert_each<std::int64_t, To>(index, members, convert);
    return width_ == sizeof(WideInteger) ? convert_each<WideInteger, To>(index, members, convert) : 0;
  }

  void read_value(std::int64_t index, void* to) override {
    // This tries the direct division first, with a span of just this member.
    if (read_values(index, {static_cast<char*>(to), 0, 1}) > 0) return;
    const bool is_double = shape->size == sizeof(double);
    const std::string text = text_at(index);
    if (shape->kind == Shape::Kind::kFloat) return is_double ? read_real<double>(text, to) : read_real<float>(text, to);
    DialectEvidence evidence;
    if (const Refusal why = read_cell(text, *shape, to, spelling_, evidence)) refuse(text, why);
  }

  // Returns a text such as "-12.50". The value is a little-endian integer, which is sign-extended to 256 bits here.
  std::string text_at(std::int64_t index) const {
    const std::uint8_t* const first = bytes_ + index * width_;
    const bool is_negative = first[width_ - 1] >= 0x80;
    std::array<std::uint8_t, sizeof(arrow::Decimal256)> wide{};
    wide.fill(is_negative ? 0xFF : 0);
    std::copy_n(first, width_, wide.begin());
    std::string digits = arrow::Decimal256(wide.data()).ToIntegerString().substr(is_negative ? 1 : 0);
    if (digits.size() <= scale_) digits.insert(0, scale_ + 1 - digits.size(), '0');
    if (scale_ > 0) digits.insert(digits.size() - scale_, ".");
    return (is_negative ? "-" : "") + digits;
  }

  // No digit is lost if the member prints as the same number.
  template <class Real>
  void read_real(const std::string& text, void* to) const {
    Real& value = *static_cast<Real*>(to);
    if (absl::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc()) refuse(text, kOutOfRange);
    if (!may_round && !has_digits_of(text, *shape, to)) refuse(text, kWouldBeRounded);
  }

  const int width_;
  const std::size_t scale_;
  const double divisor_;
  Spelling spelling_;
};

// Reads UUIDs into strings, in their usual form with hyphens.
class UuidCellReader final : public FixedWidthReader {
  void read_value(std::int64_t index, void* to) override {
    const auto bytes = at<std::array<char, 16>>(index);
    std::string& text = *static_cast<std::string*>(to) = absl::BytesToHexString({bytes.data(), bytes.size()});
    for (const std::size_t hyphen : {8U, 13U, 18U, 23U}) text.insert(hyphen, "-");
  }
};

// Reads strings and binary values in any of Arrow's layouts, also through a dictionary. For a member that is no string,
// it parses the text or copies its bytes.
class TextCellReader final : public ColumnReader {
  void bind_values(const arrow::ArrayData& array) override {
    indices_.clear();
    if (array.dictionary) bind_indices(array);
    texts_ = array.dictionary ? array.dictionary.get() : &array;
    type_ = &storage_of(*texts_->type);
    offsets_ = arrow::is_binary_like(type_->id()) ? texts_->GetValues<std::int32_t>(1, 0) : nullptr;
    large_offsets_ = arrow::is_large_binary_like(type_->id()) ? texts_->GetValues<std::int64_t>(1, 0) : nullptr;
    letters_ = texts_->buffers.size() > 2 ? texts_->GetValues<char>(2, 0) : nullptr;
  }

  // Notes for each row where the dictionary has its text. The padding at the start stands for the array's offset.
  void bind_indices(const arrow::ArrayData& array) {
    const std::shared_ptr<arrow::ArrayData> plain = array.Copy();
    plain->type = storage_of(*array.type).GetSharedPtr();
    const arrow::DictionaryArray coded(plain);
    indices_.resize(static_cast<std::size_t>(array.offset));
    for (std::int64_t row = 0; row < array.length; ++row) {
      const std::int64_t index = coded.GetValueIndex(row);
      if ((index < 0 || index >= array.dictionary->length) && coded.IsValid(row))
        throw parquet::ParquetException("an index is outside of its dictionary");
      indices_.push_back(array.dictionary->offset + index);
    }
  }

  std::string_view text_at(std::int64_t index) const {
    if (!indices_.empty()) index = indices_[static_cast<std::size_t>(index)];
    // Arrow has four layouts: 32-bit offsets, 64-bit offsets, a fixed width, and views.
    if (offsets_ != nullptr) return {letters_ + offsets_[index], letters_ + offsets_[index + 1]};
    if (large_offsets_ != nullptr) return {letters_ + large_offsets_[index], letters_ + large_offsets_[index + 1]};
    if (type_->id() == arrow::Type::FIXED_SIZE_BINARY)
      return {texts_->GetValues<char>(1, index * type_->byte_width()), static_cast<std::size_t>(type_->byte_width())};
    return arrow::util::FromBinaryView(texts_->GetValues<arrow::BinaryViewType::c_type>(1, 0)[index],
                                       texts_->buffers.data() + 2);
  }

  void read_value(std::int64_t index, void* to) override {
    const std::string_view text = text_at(index);
    *text_bytes += text.size();
    if (shape->kind != Shape::Kind::kString) return convert(text, to);
    static_cast<std::string*>(to)->clear();
    static_cast<std::string*>(to)->append(text);  // faster than assign()
  }

  std::size_t read_values(std::int64_t index, RecordSpan members) override {
    if (shape->kind != Shape::Kind::kString || !indices_.empty() || letters_ == nullptr) return 0;
    if (large_offsets_ != nullptr) return read_strings(large_offsets_ + index, members);
    return offsets_ != nullptr ? read_strings(offsets_ + index, members) : 0;
  }

  template <class Offset>
  std::size_t read_strings(const Offset* starts, RecordSpan members) const {
    const char* const letters = letters_;
    // store_plain_text() may read kPlainPadding bytes beyond a text, so this shortcut stops before the end of the
    // buffer.
    const std::int64_t padded = texts_->buffers[2]->size() - static_cast<std::int64_t>(kPlainPadding);
    const std::int64_t end = std::min(padded, starts[0] + static_cast<std::int64_t>(kMostTextBytesOfColumn));
    std::size_t i = 0;
    for (; i < members.count && starts[i + 1] <= end; ++i)
      store_plain_text({letters + starts[i], letters + starts[i + 1]}, members[i]);
    return i;
  }

  bool is_nothing(std::int64_t index) const override {
    // The kinds before kOptional are those of single values, such as numbers and times.
    return !is_text(*shape) && shape->kind < Shape::Kind::kOptional && means_nothing(text_at(index), *shape);
  }

  // Fills a member that is no string: a list gets the bytes, and any other member gets the parsed text.
  void convert(std::string_view text, void* to) const {
    if (shape->kind == Shape::Kind::kList) {
      shape->clear(to);
      for (const char byte : text) shape->add(to, [byte](void*, void* item) { *static_cast<char*>(item) = byte; });
    } else if (shape->kind == Shape::Kind::kJson) {
      try {
        shape->parse(to, text);
      } catch (const std::bad_alloc&) {
        throw;
      } catch (const std::exception&) {
        refuse(quoted_start(text), "is not valid JSON");
      }
    } else if (const Refusal why = read_lone_cell(text, *shape, to, *spelling)) {
      refuse(quoted_start(text), std::string(why) + (why == kAmbiguousNumber ? " in the list of columns" : ""));
    }
  }

  const arrow::ArrayData* texts_ = nullptr;
  const arrow::DataType* type_ = nullptr;
  const std::int32_t* offsets_ = nullptr;
  const std::int64_t* large_offsets_ = nullptr;
  const char* letters_ = nullptr;
  std::vector<std::int64_t> indices_;  // the index of each row's text, if the array has a dictionary
};

// Whether a member that is no number can be read from numbers. A day may be written 20260304.
bool takes_numbers(const Shape& shape, const Spelling& spelling) {
  if (!is_time_member(shape)) return shape.kind == Shape::Kind::kBool;
  return spelling.time_unit > Duration::zero() || spelling.time_format || tick_of_member(shape) == kNanosOfParquetDay;
}

template <class T>
CellReader integer_reader(const Shape& shape, const Spelling& spelling) {
  if (shape.kind == shape_kind<T>() && shape.size == sizeof(T)) return std::make_unique<CopyingReader<sizeof(T)>>();
  if (is_number_member(shape)) return std::make_unique<IntegerCellReader<T>>();
  return is_text(shape) || takes_numbers(shape, spelling) ? std::make_unique<DigitsCellReader<T>>() : nullptr;
}

template <class T>
CellReader real_reader(const Shape& shape, const Spelling& spelling) {
  if (shape.kind == Shape::Kind::kString) return std::make_unique<RealTextReader<T>>();
  const bool is_real = shape.kind == Shape::Kind::kFloat;
  if (is_real && shape.size == sizeof(T)) return std::make_unique<CopyingReader<sizeof(T)>>();
  const bool fits = is_number_member(shape) || takes_numbers(shape, spelling);
  return fits ? std::make_unique<RealCellReader<T>>() : nullptr;
}

CellReader decimal_reader(const arrow::DecimalType& type, const Shape& shape) {
  const bool fits = is_number_member(shape) || shape.kind == Shape::Kind::kString;
  return fits && type.scale() >= 0 && type.scale() <= type.precision() ? std::make_unique<DecimalCellReader>(type)
                                                                       : nullptr;
}

// Returns the reader for a column whose ticks last `unit` nanoseconds. It only copies if the member has the same ticks.
CellReader time_reader(const arrow::DataType& type, std::int64_t unit, const Shape& shape) {
  if (type.byte_width() == sizeof(std::int32_t)) return std::make_unique<TimeCellReader<std::int32_t>>(unit);
  const bool is_int64 =
      shape.size == sizeof unit && (shape.kind == Shape::Kind::kTime || shape.kind == Shape::Kind::kSigned);
  if (is_int64 && unit == tick_of_member(shape)) return std::make_unique<CopyingReader<sizeof unit>>();
  return std::make_unique<TimeCellReader<std::int64_t>>(unit);
}

// Returns the nanoseconds of one tick. Arrow's units are seconds, milliseconds, microseconds and nanoseconds.
template <class Type>
std::int64_t unit_of_column(const arrow::DataType& type) {
  return std::array{1'000'000'000, 1'000'000, 1'000, 1}.at(static_cast<const Type&>(type).unit());
}

// Returns a reader that writes dates or timestamps into strings, in the form of ISO 8601.
CellReader time_text_reader(const arrow::DataType& type, std::int64_t unit, bool is_int96, bool is_utc) {
  std::unique_ptr<TickReader> reader;
  if (is_int96) {
    reader = std::make_unique<Int96CellReader>();
  } else if (type.id() == arrow::Type::DATE32) {
    reader = std::make_unique<TimeCellReader<std::int32_t>>(unit);
  } else {
    reader = std::make_unique<TimeCellReader<std::int64_t>>(unit);
  }
  const char* const with_clock = is_utc || is_int96 ? "%E4Y-%m-%dT%H:%M:%E*SZ" : "%E4Y-%m-%dT%H:%M:%E*S";
  reader->text_format = type.id() == arrow::Type::TIMESTAMP ? with_clock : "%E4Y-%m-%d";
  return reader;
}

// A member without a time of day gets the date as it is written, in any zone.
CellReader time_point_reader(const arrow::DataType& type, const parquet::ColumnDescriptor& column, const Shape& shape,
                             const Spelling& spelling) {
  const bool is_int96 = column.physical_type() == parquet::Type::INT96;
  const std::int64_t unit = type.id() == arrow::Type::DATE32   ? kNanosOfParquetDay
                            : type.id() == arrow::Type::DATE64 ? 1'000'000
                                                               : unit_of_column<arrow::TimestampType>(type);
  const parquet::LogicalType& logical = *column.logical_type();
  const bool is_utc =
      logical.is_timestamp() && static_cast<const parquet::TimestampLogicalType&>(logical).is_adjusted_to_utc();
  if (shape.kind == Shape::Kind::kString) return time_text_reader(type, unit, is_int96, is_utc);
  if (!is_time_member(shape)) return nullptr;
  if (is_int96) return std::make_unique<Int96CellReader>();
  // Only a time without a zone must be converted from the user's time zone.
  if (is_utc || spelling.time_zone == absl::UTCTimeZone() || tick_of_member(shape) % kNanosOfParquetDay == 0)
    return time_reader(type, unit, shape);
  if (type.id() == arrow::Type::DATE32) return std::make_unique<LocalTimeCellReader<std::int32_t>>(unit);
  return std::make_unique<LocalTimeCellReader<std::int64_t>>(unit);
}

// Returns the reader for a column of texts or bytes. Only a duration has `shape.unit`, and only an enum has
// `shape.names`.
CellReader bytes_reader(const parquet::LogicalType& logical, const Shape& shape) {
  if (logical.is_interval()) return shape.unit != 0 ? std::make_unique<IntervalCellReader>() : nullptr;
  if (logical.is_UUID() && shape.kind == Shape::Kind::kString) return std::make_unique<UuidCellReader>();
  const bool takes_bytes = shape.kind == Shape::Kind::kList && !logical.is_string() && shape.item().size == 1 &&
                           (is_integer_member(shape.item()) || shape.item().kind == Shape::Kind::kChar);
  const bool fits = takes_bytes || is_text(shape) || shape.kind == Shape::Kind::kJson || shape.names != nullptr ||
                    (shape.kind < Shape::Kind::kOptional && (logical.is_string() || logical.is_enum()));
  return fits ? std::make_unique<TextCellReader>() : nullptr;
}

}  // namespace

std::size_t ColumnReader::read_rows(std::int64_t row, RecordSpan members) {
  const HeldWarnings warnings;
  const std::size_t limit = *text_bytes + kMostTextBytesOfColumn;
  std::size_t done = 0;
  try {
    // Without nulls, the shortcut reads as many values as it can. The loop reads the rest, and stops at a value that
    // warns.
    if (present_ == nullptr) done = read_values(first_ + row, members);
    for (; done < members.count && *text_bytes < limit; ++done) {
      read(row + static_cast<std::int64_t>(done), members[done]);
      if (warnings.has_any()) break;
    }
  } catch (...) {  // read() reports the error at the turn of that row
    return done;
  }
  return done;
}

const arrow::DataType& storage_of(const arrow::DataType& type) {
  return type.id() == arrow::Type::EXTENSION
             ? storage_of(*static_cast<const arrow::ExtensionType&>(type).storage_type())
             : type;
}

std::unique_ptr<ColumnReader> cell_reader(const arrow::DataType& type, const parquet::ColumnDescriptor& column,
                                          const Shape& shape, const Spelling& spelling) {
  using Id = arrow::Type;
  switch (type.id()) {
    case Id::BOOL:
      if (shape.kind == Shape::Kind::kString) return std::make_unique<BoolTextReader>();
      return shape.kind == Shape::Kind::kBool ? std::make_unique<BoolCellReader>() : nullptr;
    case Id::INT8:
      return integer_reader<std::int8_t>(shape, spelling);
    case Id::INT16:
      return integer_reader<std::int16_t>(shape, spelling);
    case Id::INT32:
      return integer_reader<std::int32_t>(shape, spelling);
    case Id::INT64:
      return integer_reader<std::int64_t>(shape, spelling);
    case Id::UINT8:
      return integer_reader<std::uint8_t>(shape, spelling);
    case Id::UINT16:
      return integer_reader<std::uint16_t>(shape, spelling);
    case Id::UINT32:
      return integer_reader<std::uint32_t>(shape, spelling);
    case Id::UINT64:
      return integer_reader<std::uint64_t>(shape, spelling);
    case Id::HALF_FLOAT:
      return real_reader<arrow::util::Float16>(shape, spelling);
    case Id::FLOAT:
      return real_reader<float>(shape, spelling);
    case Id::DOUBLE:
      return real_reader<double>(shape, spelling);
    case Id::DATE32:
    case Id::DATE64:
    case Id::TIMESTAMP:
      return time_point_reader(type, column, shape, spelling);
    // A time of day or a duration fits only a member that is a duration, for which `shape.unit` is set.
    case Id::TIME32:
    case Id::TIME64:
      return shape.unit != 0 ? time_reader(type, unit_of_column<arrow::TimeType>(type), shape) : nullptr;
    case Id::DURATION:
      return shape.unit != 0 ? time_reader(type, unit_of_column<arrow::DurationType>(type), shape) : nullptr;
    default:
      break;
  }
  if (arrow::is_decimal(type.id())) return decimal_reader(static_cast<const arrow::DecimalType&>(type), shape);
  const Id::type id =
      type.id() == Id::DICTIONARY ? static_cast<const arrow::DictionaryType&>(type).value_type()->id() : type.id();
  const bool has_bytes =
      arrow::is_base_binary_like(id) || arrow::is_binary_view_like(id) || type.id() == Id::FIXED_SIZE_BINARY;
  return has_bytes ? bytes_reader(*column.logical_type(), shape) : nullptr;
}

}  // namespace penstock::detail
