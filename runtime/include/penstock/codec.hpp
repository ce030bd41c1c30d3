// encode(value, bytes) and decode(bytes, value): convert values to bytes and back.
//
// A value arrives whole, or is refused. The same rules hold for tasks, states and exchanges.
//
// Most types need no extra code: numbers, bool, enums with a fixed type, std::string, all standard containers, optional,
// variant, tuple, pair, array, bitset, chrono durations, time points and dates (year_month_day), filesystem paths,
// unique_ptr, shared_ptr, complex, random engines, distributions without tables, pointers to functions and protobuf
// messages. So do aggregates of these types, including recursive ones, packed ones and those with bit-fields.
//
// Any other class needs one line in its body, which lists its own members:
//
//   PENSTOCK_CLASS(Sphere, centre_, radius_);
//
// - The line may be private. It adds no data and no constructor. A class within a function cannot have it.
// - A base class with members needs its own line. A standard container or exception as a base needs none. Of several
//   bases with members, only one may have the line: list the members of the others in the derived class.
// - An object behind a shared_ptr<Base> or a unique_ptr<Base> keeps its class, if that class has the line. So does an
//   exception that a task throws.
// - Without a default constructor, the receiver moves the object out of memory that has only its members. So add one if
//   the class has a virtual base, cannot be moved, or has a copy or move constructor of its own. It may be private. The
//   state of a node needs a public one, unless it is behind a pointer or in a container.
//
// To leave members out, such as a mutex or a cache, list the others in a static function. The class then needs a default
// constructor, and PENSTOCK_CLASS(Name) only if it is behind a pointer to its base.
//
//   static auto penstock_fields(auto& t) { return std::tie(t.sensor_, t.value_); }
//
// For types that you cannot edit, specialise penstock::Codec: see detail/codec/shapes.hpp. There are ready ones in
// codecs/opencv.hpp, codecs/eigen.hpp and codecs/nlohmann_json.hpp.
//
// Objects that several shared_ptr point to stay shared within one value, and among the arguments of one call. A set or a
// map keeps the state of its comparator. A container class of your own is encoded as its elements.
//
// The encoding has no versions and no field names. Types with equal signature_of<T>() can read each other's bytes. An
// object behind a pointer to its base also needs the same names of its class and its members. A pointer to a function
// can be read only by the same build.
//
// Errors: a type that cannot be encoded does not compile. decode() returns an error status if the bytes do not fit the
// type. encode() throws std::invalid_argument if:
//
// - containers, optionals, variants and pointers are nested deeper than 500 levels, or pointers form a cycle,
// - a derived class behind a pointer has no PENSTOCK_CLASS, or that line lacks a member,
// - the value is a reference to the polymorphic base of an object, or
// - a container has a further member, such as a capacity, or a comparator whose state cannot be encoded.
//
// For a container with its own iterator class or with an array inside, a further member causes only a warning, because it
// looks like a trace of earlier elements. clang notices a forgotten member that fits into padding only if the class has
// no base, and its default constructor sets that member.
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

// X11 has a macro of this name.
#pragma push_macro("Status")
#undef Status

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

#pragma pop_macro("Status")
