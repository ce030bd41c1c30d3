// Turns a key into bytes. The nodes between scatter() and gather() compare and hash these bytes instead of the keys
// themselves. Equal keys must therefore get equal bytes, which encode() alone does not ensure for 0.0 and -0.0.
#pragma once

#include <string>
#include <type_traits>
#include <utility>

#include "penstock/detail/calls/owning.hpp"
#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/tables/key_hash.hpp"

namespace penstock::detail {

// Returns the bytes of a key. insight_into() gives kParts for the types whose parts Penstock can visit and which may
// contain a floating-point number. Only these keys are copied to drop the signs.
template <class K>
std::string encoded_key(const K& key) {
  static_assert(
      !has_part<HasIdentity, K>(),
      "a pointer cannot be a key on workers, because its address means nothing there: use the value or an id");
  std::string bytes;
  if constexpr (insight_into<K>() == Insight::kParts) {
    K copy = key;
    detail::for_each_real(copy, [](auto& number) { number = detail::without_sign_of_zero(number); });
    penstock::encode(copy, bytes);
  } else {
    penstock::encode(key, bytes);
  }
  return bytes;
}

}  // namespace penstock::detail
