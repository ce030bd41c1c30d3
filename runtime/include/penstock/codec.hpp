// encode(value, bytes) and decode(bytes, value): convert values to bytes and back.
//
// Most types need no extra code: numbers, bool, enums, std::string, all standard containers, optional, variant, tuple,
// pair, array, bitset, chrono durations, time points and dates (year_month_day), filesystem paths, unique_ptr, complex
// and protobuf messages. So do aggregates of these types, including recursive ones.
//
// A class with private members needs a static function that lists them:
//
//   static auto penstock_fields(auto& t) { return std::tie(t.sensor_, t.value_); }
//
// A derived class inherits this function, so it needs its own. For types that you cannot edit, specialise
// penstock::Codec: see detail/codec/codec_kind.hpp. There are ready ones in codecs/opencv.hpp, codecs/eigen.hpp and
// codecs/nlohmann_json.hpp.
//
// The encoding has no versions and no field names. Types with equal signature_of<T>() can read each other's bytes.
//
// Errors: decode() returns an error status if the bytes do not fit the type. encode() throws std::invalid_argument
// if containers, optionals, variants and pointers are nested deeper than 500 levels. A type that cannot be encoded does
// not compile.
//
// Thread safety: all functions are thread-safe.
//
// Example:
//
//   struct Reading { std::string sensor; double value; std::vector<float> samples; };
//
//   std::string bytes;
//   penstock::encode(reading, bytes);
//   Reading copy;
//   absl::Status status = penstock::decode(bytes, copy);
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "penstock/detail/codec/encoding.hpp"

namespace penstock {

// Decodes a value that takes up all of `in`. Returns an error status if the bytes do not fit; `out` may then be partly
// filled.
template <class T>
absl::Status decode(std::string_view in, T& out) {
  const std::string error = detail::decode_error(in, out);
  return error.empty() ? absl::OkStatus() : absl::InvalidArgumentError(error);
}

}  // namespace penstock
