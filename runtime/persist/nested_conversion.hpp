// Applies an upgrade to the values inside a state, such as the elements that a window has collected.
#pragma once

#include <optional>
#include <string>

#include "penstock/detail/state/conversion.hpp"

namespace penstock::detail {

// Returns the conversion between these two signatures, if they differ only in parts that `part` converts. It looks into
// sequences, optionals, structs and tuples, and passes numbers, strings and times. `part` must outlive the result.
std::optional<Conversion> nested_conversion(const std::string& from, const std::string& to, const Conversion& part);

}  // namespace penstock::detail
