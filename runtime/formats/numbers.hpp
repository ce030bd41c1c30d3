// Numbers as text.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "penstock/detail/formats/shape.hpp"
#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

__extension__ using WideInteger = __int128;

inline constexpr char kNoNumber[] = "is not a number";
inline constexpr char kNotWhole[] = "is not a whole number";
inline constexpr char kOutOfRange[] = "is out of the range of its member";

// For shapes of the kinds kSigned, kUnsigned and kFloat.
Refusal read_number(std::string_view text, const Shape& shape, void* to, const Spelling& spelling,
                    DialectEvidence& habits);
void write_number(const Shape& shape, const void* from, std::string& out);

// These take any of those shapes, or that of a time for its ticks.
Refusal store_integer(WideInteger value, const Shape& shape, void* to);
Refusal store_real(double value, const Shape& shape, void* to);
WideInteger load_integer(const Shape& shape, const void* from);
double load_real(const Shape& shape, const void* from);

// Whether the text is like 1.234 or -12,345, which another country reads as a different number.
bool is_ambiguous_number(std::string_view text);

}  // namespace penstock::detail
