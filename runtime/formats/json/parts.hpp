// Splits a JSON object or array into the texts of its parts. Unlike a parser, it keeps all digits of a number.
#pragma once

#include <string_view>
#include <vector>

namespace penstock::detail {

// The parts refer to the text that was split.
struct JsonParts {
  std::vector<std::string_view> keys;  // They have their quotes. An array has none.
  std::vector<std::string_view> values;
  // The brackets and quotes are closed, and an object has a key for each value. Nothing else is checked.
  bool is_complete = false;
};

// The text must begin with its bracket, and end with the other one.
JsonParts parts_of_json(std::string_view json);

// Removes the white space at both ends.
std::string_view trimmed_json(std::string_view json);

}  // namespace penstock::detail
