// Applies a user's upgrade() to the values inside a saved state. The user converts only one type, say OldOrder to
// Order, but a window may have saved a whole vector of them. restore.cpp calls this function to derive the conversion
// of the vector from that of one order. It works on encoded bytes, and knows types only by their *signatures*, which
// are texts such as "[{i8;s;}]" (detail/codec/signature.hpp).
#pragma once

#include <optional>
#include <string>

#include "penstock/detail/state/conversion.hpp"

namespace penstock::detail {

// Returns the conversion between these two signatures, if they differ only in parts that `part` converts. It looks into
// sequences, optionals, structs and tuples, and copies the numbers, strings and times around these parts. `part` must
// outlive the result.
std::optional<Conversion> nested_conversion(const std::string& from, const std::string& to, const Conversion& part);

}  // namespace penstock::detail
