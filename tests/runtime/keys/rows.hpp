// Rows that are gone after their emit(), the types that programmers return from them, and a text for each of these.
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "penstock/event_time.hpp"
#include "penstock/runtime.hpp"
#include "penstock/totals.hpp"
#include "penstock/virtual_loop.hpp"

namespace penstock::key_tests {

using namespace std::chrono_literals;

enum class Colour : std::uint8_t { kRed, kGreen };

// Its texts are too long for the inside of a std::string, so AddressSanitizer notices each late use.
struct Row {
  int id = 0;
  std::string name;
  std::optional<std::string> note;
  char code[2] = {};  // NOLINT(modernize-avoid-c-arrays): it may lack the zero byte
  Colour colour = Colour::kRed;
  std::vector<int> path;
  std::shared_ptr<std::vector<bool>> bits;

  std::chrono::sys_seconds time() const { return std::chrono::sys_seconds(std::chrono::seconds(id)); }
};

inline constexpr int kRows = 60;

inline Row row(int id) {
  Row made{.id = id,
           .name = std::string(20, static_cast<char>('a' + id * 7 % 3)) + " and some more",
           .note = {},
           .code = {'x', id % 2 == 0 ? '\0' : 'y'},
           .colour = id % 4 == 0 ? Colour::kGreen : Colour::kRed,
           .path = {id % 2, 7},
           .bits = std::make_shared<std::vector<bool>>(1, id % 5 == 0)};
  if (id % 3 != 0) made.note = std::string(30, static_cast<char>('k' + id % 2));
  return made;
}

inline void emit_rows(const Stream<Row>& source) {
  for (int id = 0; id < kRows; ++id) source.emit(row(id));
  source.close();
}

template <class T>
std::string shown(const T& value) {
  if constexpr (std::is_same_v<T, char[2]>) {  // NOLINT(modernize-avoid-c-arrays)
    return std::string(value, value[1] == '\0' ? 1 : 2);
  } else if constexpr (std::is_constructible_v<std::string, const T&>) {
    return std::string(value);
  } else if constexpr (requires { value.has_value(); }) {
    return value ? shown(*value) : "null";
  } else if constexpr (requires { value.get(); }) {
    return shown(value.get());
  } else if constexpr (requires { value.begin(); }) {
    std::string all;
    for (const auto& item : value) all += shown(item) + ",";
    return all;
  } else if constexpr (requires { std::tuple_size<T>::value; }) {
    return std::apply([](const auto&... part) { return ((shown(part) + "|") + ...); }, value);
  } else {
    return std::to_string(static_cast<int>(value));
  }
}

struct View {
  std::string_view operator()(const Row& row) const { return std::string_view(row.name).substr(0, 18); }
};
struct Pointer {
  const char* operator()(const Row& row) const { return row.name.c_str(); }
};
struct Tied {
  auto operator()(const Row& row) const { return std::tie(row.name, row.colour, row.code); }
};
// Each part alone would cost as much time to compile as the whole.
struct Nested {
  auto operator()(const Row& row) const {
    const auto note = row.note ? std::optional<std::string_view>(*row.note) : std::nullopt;
    return std::tuple(std::pair(std::cref(row.name), note), std::span(row.path), (*row.bits)[0]);
  }
};
struct Wrapped {
  auto operator()(const Row& row) const { return std::cref(row.name); }
};
struct Letters {
  const auto& operator()(const Row& row) const { return row.code; }
};
struct Bit {
  auto operator()(const Row& row) const { return (*row.bits)[0]; }
};

}  // namespace penstock::key_tests
