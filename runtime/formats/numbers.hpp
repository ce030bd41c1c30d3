// Converts between the text of a cell and a numeric member, for CSV and JSON. It reads the spellings of many countries,
// such as 1,234.5 and 1.234,5, and always writes 1234.5. A member is given as an address and a Shape, which tells its
// kind and size. The functions that read or store return a Refusal: null, or the reason why the value does not fit.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "penstock/detail/formats/shape.hpp"
#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

inline constexpr char kNoNumber[] = "is not a number";
inline constexpr char kNotWhole[] = "is not a whole number";
inline constexpr char kOutOfRange[] = "is out of the range of its member";

// These two functions take shapes of the kinds kSigned, kUnsigned, kFloat and kDecimal. `spelling` has the user's options.
//
// A text such as 1,234 is *ambiguous*: its comma may be the decimal mark, or may separate thousands. Other cells can
// settle that, as 7,5 does. `evidence` has such facts about the column, in two sets of bits. read_number() adds what
// the text reveals to `evidence.shown`. It reads an ambiguous text according to `evidence.assumed`, which it never
// changes. The caller sets `assumed`. For CSV, it derives that from `shown` of all columns (csv/file_evidence.cpp).
Refusal read_number(std::string_view text, const Shape& shape, void* to, const Spelling& spelling,
                    DialectEvidence& evidence);
void write_number(const Shape& shape, const void* from, std::string& out);

// The following functions access a number through its shape. Those for integers also take the shape of a time, for its
// ticks.
Refusal store_integer(WideInteger value, const Shape& shape, void* to);
Refusal store_real(double value, const Shape& shape, void* to);
WideInteger load_integer(const Shape& shape, const void* from);
double load_real(const Shape& shape, const void* from);

// Stores a plain number such as "-12.5" in a Decimal.
inline Refusal store_units(std::string_view text, const Shape& shape, void* to) {
  return read_units(text, static_cast<int>(shape.count), *static_cast<std::int64_t*>(to));
}

// Whether the member can have digits after the decimal mark.
inline bool has_fractions(const Shape& shape) {
  return shape.kind == Shape::Kind::kFloat || (shape.kind == Shape::Kind::kDecimal && shape.count > 0);
}
// Returns whether the number is still printed as the same number after a conversion to float, as 0.1 is.
bool fits_float(double number);
// Returns whether the member, a float or a double, is printed as the same number as the text.
bool has_digits_of(std::string_view text, const Shape& shape, const void* value);

// Whether the text is like 1.234 or -12,345, which another country reads as a different number.
bool is_ambiguous_number(std::string_view text);

}  // namespace penstock::detail
