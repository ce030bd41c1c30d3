// Turns a key into bytes. The nodes between scatter() and gather() compare and hash these bytes instead of the keys
// themselves. Equal keys must therefore get equal bytes, which encode() alone does not ensure for 0.0 and -0.0.
#pragma once

#include <string>
#include <type_traits>
#include <utility>

#include "penstock/detail/calls/owning.hpp"
#include "penstock/detail/codec/encoding.hpp"

namespace penstock::detail {

// Turns each -0.0 in the key into 0.0. The two numbers are equal, so they must have the same bytes.
template <class K>
void drop_signs_of_zeros([[maybe_unused]] K& key) {
  [[maybe_unused]] const auto in_each = [](auto&... part) { (detail::drop_signs_of_zeros(part), ...); };
  if constexpr (std::is_floating_point_v<K>) {
    // In floating-point arithmetic, -0.0 + 0.0 is 0.0.
    key += K();
  } else if constexpr (kIs<K, std::optional>) {
    if (key) in_each(*key);
  } else if constexpr (kIsStdArray<K> || kIsPlainVector<K>) {
    for (auto& item : key) in_each(item);
  } else if constexpr (PairOrTuple<K>) {
    detail::apply(in_each, key);
  } else if constexpr (PlainStruct<K>) {
    detail::visit_fields(key, in_each);
  }
}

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
    detail::drop_signs_of_zeros(copy);
    penstock::encode(copy, bytes);
  } else {
    penstock::encode(key, bytes);
  }
  return bytes;
}

}  // namespace penstock::detail
