// A worker that processes a block needs an object for each step, such as the aggregator of a window or the encoder of a
// sink. The client cannot send objects, so it sends a *description* of each: the encoded address of a function that
// makes the object, followed by the arguments of that function. The worker calls made_from() to turn a description into
// the object.
#pragma once

#include <string>
#include <string_view>

#include "penstock/detail/tasks/function_codec.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

// Reads the encoded address of a function, as decode_code() does, and casts it to a pointer of the given type.
template <class Pointer>
Pointer decode_code_as(Decoder& in) {
  return reinterpret_cast<Pointer>(const_cast<void*>(decode_code(in)));
}

// Makes an object from its description. Made::Make is the type of the function at its start, and that function must
// read all the rest. Throws Error if the description is invalid.
template <class Made>
auto made_from(Decoder& in) {
  if (const auto make = decode_code_as<typename Made::Make>(in)) {
    if (auto made = make(in); made && in.has_read_all()) return made;
  }
  throw Error("a step of a block is invalid: " + in.error());
}

template <class Made>
auto made_from(std::string_view description) {
  Decoder in(description);
  return made_from<Made>(in);
}

}  // namespace penstock::detail
