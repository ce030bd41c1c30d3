// Converts the encoded values of an earlier program.
#pragma once

#include <functional>
#include <string>

#include "penstock/detail/codec/decoder.hpp"

namespace penstock::detail {

// An upgrade from one stored type to another. It works on bytes, so the code that loads a node needs to know neither
// type.
struct Conversion {
  std::string old_signature;
  std::string new_signature;
  // Reads one old value, and appends the new one. The decoder has the error if that is not possible.
  std::function<void(Decoder& in, std::string& out)> convert;
};

}  // namespace penstock::detail
