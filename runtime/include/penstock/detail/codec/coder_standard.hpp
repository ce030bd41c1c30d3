// Coders of the engines and distributions of <random>, and of the data of standard exceptions.
#pragma once

#include <cstddef>
#include <cstring>
#include <stdexcept>
#include <string>
#include <system_error>
#include <typeinfo>

#include "penstock/detail/codec/coder.hpp"
#include "penstock/detail/codec/pointer_free.hpp"

namespace penstock::detail {

// Whether an engine can run without reading outside of its tables. Two kinds of engines use the last word of their
// memory as an index, and do not check it.
template <class T>
bool is_sound_engine([[maybe_unused]] const T& engine) {
  [[maybe_unused]] const auto word = [&]<class Word>(Word value, std::size_t from_end) {
    std::memcpy(&value, reinterpret_cast<const char*>(&engine) + data_size<T>() - from_end * sizeof value,
                sizeof value);
    return value;
  };
  if constexpr (requires { T::long_lag; }) {
    if (word(std::size_t(), 1) >= T::long_lag) return false;
  } else if constexpr (requires { T::table_size; }) {
    for (std::size_t i = 1; i <= T::table_size + 1; ++i) {
      if (const auto value = word(T::min(), i); value < T::min() || value > T::max()) return false;
    }
  } else if constexpr (requires { T::modulus; }) {
    if (const auto state = word(T::min(), 1); state < T::min() || state > T::max()) return false;
  }
  if constexpr (requires { engine.base(); }) {
    return detail::is_sound_engine(engine.base());
  } else {
    return true;
  }
}

// Encoded as memory. The text form of the standard would need <sstream>, and is many times slower.
template <class T>
struct Coder<T, Kind::kRandom> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = sizeof(T);

  static void encode(const T& value, std::string& out) { append_bytes(Trusted<T>{value}, out); }
  static bool decode(Decoder& in, T& out) {
    if (!in.bytes(&out, sizeof out)) return false;
    if (detail::is_sound_engine(out)) return true;
    out = T();
    return in.fail("invalid state of a random engine");
  }
  static void sign(Signature& out) { out.text("r:").text(typeid(T).name()).text(":").number(sizeof(T)); }
};

// These keep what() and the code. The categories of the standard library keep their identity, and others their name and
// the message of that code.
PENSTOCK_EXPORT void encode_error(const std::runtime_error& error, std::string& out);
PENSTOCK_EXPORT void encode_error(const std::logic_error& error, std::string& out);
PENSTOCK_EXPORT void encode_error(const std::system_error& error, std::string& out);
PENSTOCK_EXPORT bool decode_into_error(Decoder& in, std::runtime_error& out);
PENSTOCK_EXPORT bool decode_into_error(Decoder& in, std::logic_error& out);
PENSTOCK_EXPORT bool decode_into_error(Decoder& in, std::system_error& out);

template <class T>
struct Coder<T, Kind::kError> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = 8;

  static void encode(const T& error, std::string& out) { encode_error(error, out); }
  static bool decode(Decoder& in, T& out) { return decode_into_error(in, out); }
  static void sign(Signature& out) { out.text(std::is_same_v<T, std::system_error> ? "w(i4)" : "w"); }
};

}  // namespace penstock::detail
