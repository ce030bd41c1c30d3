// Makes the parts of a block's task on a worker, from the descriptions that the client has sent.
#pragma once

#include <string>
#include <string_view>

#include "penstock/detail/tasks/function_codec.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

// Works like decode_code(), but returns a pointer to a function.
template <class Pointer>
Pointer decode_code_as(Decoder& in) {
  return reinterpret_cast<Pointer>(const_cast<void*>(decode_code(in)));
}

// Makes an object from its description. The description begins with the address of a Made::Make, and that function
// reads all the rest. Throws Error if the description is invalid.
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
