// Encodes a value and decodes it again, as a task does.
#pragma once

#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <string_view>

#include "penstock/codec.hpp"

namespace penstock::round_trip {

template <class T>
std::string encoding_of(const T& value) {
  std::string bytes;
  encode(value, bytes);
  return bytes;
}

template <class T>
T copy_of(const T& value) {
  T copy = detail::blank<T>();
  EXPECT_EQ(detail::decode_error(encoding_of(value), copy), "");
  return copy;
}

// Returns why the value cannot be encoded, or an empty text.
template <class T>
std::string refusal_of(const T& value) {
  try {
    encoding_of(value);
    return "";
  } catch (const std::invalid_argument& error) {
    return error.what();
  }
}

template <class T>
std::string error_of(std::string_view bytes) {
  T value = detail::blank<T>();
  return detail::decode_error(bytes, value);
}

}  // namespace penstock::round_trip
