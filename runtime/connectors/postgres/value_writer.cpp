// Prints a member of the user's struct as the text that PostgreSQL parses for its column. For example, a vector with 1
// and 2 becomes {"1","2"} for an array. to_postgres() sends these texts with COPY or as parameters.
//
// This file implements write_value() of values.hpp. In all functions, `how` is the Conversion (conversion.hpp) that was
// chosen for the member and its column, `shape` describes the member's C++ type, and `value` points to the member.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "absl/strings/escaping.h"
#include "penstock/detail/utf8.hpp"
#include "penstock/formats/json.hpp"
#include "runtime/connectors/postgres/conversion.hpp"
#include "runtime/connectors/postgres/time_text.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::postgres {
namespace {

// Appends the text of one member to a string, as its Conversion says. It throws Error for a value that PostgreSQL
// cannot store, and logs the conversion's warning if the column will round a value.
class ValueWriter {
 public:
  ValueWriter(std::string_view member, std::string& out) : member_(member), out_(out) {}

  // Appends the value. Returns false, and appends nothing, for NULL.
  bool write(const Conversion& how, const detail::Shape& shape, const void* value) {
    if (shape.kind == Is::kOptional) {
      bool has_value = false;
      shape.each(value, [&](const void* /*key*/, const void* item) { has_value = write(how, shape.item(), item); });
      return has_value;
    }
    const std::size_t begin = out_.size();
    write_plain(how, shape, value);
    if (out_.size() - begin > how.most_bytes) how.rounding->log();
    if (how.family == Family::kBytes)
      out_.replace(begin, std::string::npos, "\\x" + absl::BytesToHexString({&out_[begin], out_.size() - begin}));
    return true;
  }

 private:
  using Family = ColumnType::Family;
  using Form = Conversion::Form;
  using Is = detail::Shape::Kind;

  [[noreturn]] void refuse(const std::string& why) const {
    throw Error("the member '" + std::string(member_) + "' has " + why);
  }

  void write_plain(const Conversion& how, const detail::Shape& shape, const void* value) {
    switch (how.form) {
      case Form::kCell:
        return detail::write_cell(shape, value, out_);
      case Form::kString:
        if (shape.kind == Is::kString) return write_text(how, shape.string_in(value));
        if (shape.kind == Is::kChar) return write_text(how, {static_cast<const char*>(value), 1});
        return write_text(how, shape.text(value));
      case Form::kJson:
        return detail::write_json(shape, value, out_);
      case Form::kNumber:
        return write_number(how, shape, value);
      case Form::kTime:
        return write_time(how, shape, value);
      case Form::kInterval:
        return write_duration(how, shape, value);
      case Form::kLabel:
        return write_label(how, static_cast<std::int64_t>(detail::load_integer(shape, value)));
      case Form::kArray:
        return write_array(how, shape, value);
      case Form::kComposite:
        return write_composite(how, value);
    }
  }

  // Appends a text after checking it, because libpq would truncate a parameter at a NUL without a message.
  void write_text(const Conversion& how, std::string_view text) {
    const bool has_nul = text.find('\0') != std::string_view::npos;
    if (how.family != Family::kBytes && (has_nul || !detail::is_utf8(text))) {
      refuse(std::string(has_nul ? "a NUL" : "invalid UTF-8") +
             ", which only a column of type bytea can store: " + detail::quoted_start(text));
    }
    out_ += text;
  }

  // Appends a number as plain digits, such as 100000 for 1e+05, because integer and money columns accept no exponent.
  void write_without_exponent(const detail::Shape& shape, const void* value) {
    const std::size_t begin = out_.size();
    detail::write_number(shape, value, out_);
    if (out_.find('e', begin) == std::string::npos) return;
    out_.resize(begin);
    std::array<char, 400> text{};
    const auto print = [&](auto real) {
      return std::to_chars(text.begin(), text.end(), real, std::chars_format::fixed);
    };
    const double number = detail::load_real(shape, value);
    out_.append(text.data(), (shape.size == sizeof(float) ? print(static_cast<float>(number)) : print(number)).ptr);
  }

  // Returns whether a column that keeps `scale` digits after the decimal mark would round this number.
  static bool exceeds_scale(std::string_view digits, int scale) {
    const std::size_t last = digits.find_last_of("123456789");
    if (last == std::string_view::npos) return false;
    const int after_mark = static_cast<int>(last) - static_cast<int>(std::min(digits.find('.'), digits.size()));
    // The last digit that is not 0 needs the scale 2 in 0.25, the scale 0 in 25, and the scale -2 in 2500.
    return (after_mark > 0 ? after_mark : after_mark + 1) > scale;
  }

  // Returns whether a column of type real or double precision would round the value.
  static bool exceeds_float(Family family, const detail::Shape& shape, const void* value) {
    if (family != Family::kReal && family != Family::kDouble) return false;
    if (shape.kind == Is::kFloat)
      return shape.size > sizeof(float) && !detail::fits_float(detail::load_real(shape, value));
    const auto number = static_cast<double>(detail::load_integer(shape, value));
    return family == Family::kReal ? !detail::fits_float(number) : std::abs(number) >= kFirstInexactDouble;
  }

  void write_number(const Conversion& how, const detail::Shape& shape, const void* value) {
    const std::size_t begin = out_.size();
    write_without_exponent(shape, value);
    if (shape.kind == Is::kDecimal && how.scale && exceeds_scale(std::string_view(out_).substr(begin), *how.scale))
      refuse("the value " + out_.substr(begin) +
             ", which its column would round. Give the column more places, or round() the value");
    if (!how.rounding->is_logged() && (how.scale ? exceeds_scale(std::string_view(out_).substr(begin), *how.scale)
                                                 : exceeds_float(how.family, shape, value)))
      how.rounding->log();
    if (const std::size_t mark = out_.find('.', begin); mark != std::string::npos) out_[mark] = how.decimal_mark;
  }

  void write_time(const Conversion& how, const detail::Shape& shape, const void* value) {
    const std::size_t begin = out_.size();
    detail::write_cell(shape, value, out_);
    if (out_[begin] == '-') refuse("a time before the year 1");
    // write_cell() ends a time with Z, but not a date. The column rounds a time that is no multiple of its resolution.
    if (out_.back() != 'Z') {
      out_ += " 00:00Z";  // otherwise a day would begin in the server's time zone
    } else if (shape.count < how.resolution && !how.rounding->is_logged() &&
               detail::load_integer(shape, value) * shape.count % how.resolution != 0) {
      how.rounding->log();
    }
  }

  void write_duration(const Conversion& how, const detail::Shape& shape, const void* value) {
    // This limit in nanoseconds keeps the exact computation below from overflowing.
    constexpr long double kLongest = 1e24L;
    const bool is_real = shape.kind == Is::kFloat;
    const long double ticks =
        is_real ? detail::load_real(shape, value) : static_cast<long double>(detail::load_integer(shape, value));
    const long double estimate = ticks * static_cast<long double>(shape.unit);
    if (std::isnan(estimate) || std::abs(estimate) > kLongest) refuse("a duration that no interval can store");
    const detail::WideInteger length = is_real ? static_cast<detail::WideInteger>(std::round(estimate))
                                               : detail::load_integer(shape, value) * shape.unit;
    if (length % how.resolution != 0) how.rounding->log();
    write_interval(length, shape.unit % kDayNanoseconds == 0 || how.resolution == kDayNanoseconds, out_);
  }

  void write_label(const Conversion& how, std::int64_t value) {
    const auto label = how.labels.find(value);
    if (label == how.labels.end()) refuse("the value " + std::to_string(value) + ", for which its column has no label");
    out_ += label->second;
  }

  // Appends an item of an array or an attribute of a composite type, in quotes unless it is an inner list. Returns
  // false for NULL.
  bool write_part(const Conversion& part, const void* value) {
    if (part.is_dimension) return write(part, *part.shape, value);
    std::string text;
    if (!ValueWriter(member_, text).write(part, *part.shape, value)) return false;
    out_ += '"';
    for (const char c : text) out_.append(c == '"' || c == '\\' ? "\\" : "") += c;
    out_ += '"';
    return true;
  }

  void write_array(const Conversion& how, const detail::Shape& shape, const void* value) {
    const std::size_t begin = (out_ += '{').size();
    const auto write_item = [&](const void* /*key*/, const void* item) {
      if (out_.size() > begin) out_ += how.parts.front().delimiter;
      if (!write_part(how.parts.front(), item)) out_ += "NULL";
    };
    // A list has the function `each`, and a count of 0. A std::array has only its count.
    if (shape.each != nullptr) shape.each(value, write_item);
    for (std::size_t i = 0; i < static_cast<std::size_t>(shape.count); ++i)
      write_item(nullptr, static_cast<const char*>(value) + i * shape.size);
    if (how.is_dimension && out_.size() == begin) how.rounding->log();  // the server drops empty inner lists
    out_ += '}';
  }

  void write_composite(const Conversion& how, const void* value) {
    out_ += '(';
    for (const Conversion& part : how.parts) {
      if (&part != &how.parts.front()) out_ += ',';
      if (part.shape != nullptr) write_part(part, static_cast<const char*>(value) + part.offset);
    }
    out_ += ')';
  }

  const std::string_view member_;
  std::string& out_;
};

}  // namespace

bool write_value(const Field& field, const void* row, std::string& out) {
  const Conversion& how = *field.conversion;
  return ValueWriter(field.member->name, out)
      .write(how, *how.shape, static_cast<const char*>(row) + field.member->offset);
}

}  // namespace penstock::postgres
