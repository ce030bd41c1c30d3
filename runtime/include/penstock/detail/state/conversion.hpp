// A new version of a program may change the type that a node saves, for example by adding a field to a struct. The user
// then passes upgrade() to persist(), with a function from the old type to the new one. A Conversion holds that
// function, and SavedState applies it to each value that it loads.
#pragma once

#include <functional>
#include <string>

#include "penstock/detail/codec/decoder.hpp"

namespace penstock::detail {

// An upgrade from one stored type to another. It works on bytes, so the code that loads a node needs to know neither
// type. A signature is the text that describes a type in the saved state.
struct Conversion {
  std::string old_signature;
  std::string new_signature;
  // Reads one old value from `in`, and appends the new one to `out`. If the old value is invalid, `in` has the error.
  std::function<void(Decoder& in, std::string& out)> convert;
};

}  // namespace penstock::detail
