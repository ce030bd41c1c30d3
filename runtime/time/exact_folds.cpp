// Finds out from the signature of a type whether its values may have rounding errors.
#include "penstock/detail/time/exact_folds.hpp"

namespace penstock::detail {

// In a signature, "f4", "f8" and "f16" are floating-point numbers. "c:" is a custom codec and "m:" a protobuf message,
// which may contain such numbers.
bool may_be_rounded(std::string_view signature) {
  const auto has = [signature](std::string_view part) { return signature.find(part) != std::string_view::npos; };
  return has("f4") || has("f8") || has("f16") || has("c:") || has("m:");
}

bool is_never_rounded(std::string (*signature)()) { return !may_be_rounded(signature()); }

}  // namespace penstock::detail
