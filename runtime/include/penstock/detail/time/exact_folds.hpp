// The last digits of a variance, or of a custom aggregate with floating-point numbers, depend on how the elements are
// grouped. Code that would group them otherwise than a plain window does, such as a worker, asks this file first.
#pragma once

#include <string>
#include <string_view>

#include "penstock/detail/state/stored_type.hpp"

namespace penstock::detail {

// Returns whether values with this signature may contain floating-point numbers.
bool may_be_rounded(std::string_view signature);
// Returns the opposite, for the signature that this function returns.
bool is_never_rounded(std::string (*signature)());

// Returns whether the fold F gives the same result for any grouping of the elements. If it does not, a worker only
// lists the inputs of each key, and the client combines them.
template <class F>
bool folds_exactly() {
  static const bool is_exact = is_never_rounded(&stored_signature<typename F::Calculated>);
  return is_exact;
}

}  // namespace penstock::detail
