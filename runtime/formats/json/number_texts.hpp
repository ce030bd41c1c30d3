// Finds the digits of a JSON number for a Decimal. simdjson keeps only a double, which has 15 certain digits instead of 18.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "runtime/formats/json/private_simdjson.hpp"

namespace penstock::detail {

// Belongs to one parsed text. It does no work before the first call. Not thread-safe.
class NumberTexts {
 public:
  NumberTexts(std::string_view json, simdjson::dom::element root) : json_(json), root_(root) {}

  // Takes a value of the type DOUBLE. Returns its text, or nothing if the shortest digits of the double are the same number.
  std::optional<std::string_view> unless_exact(simdjson::dom::element number);

 private:
  // An element is a handle, whose bytes tell its place in the document.
  using Place = std::array<char, sizeof(simdjson::dom::element)>;

  void find_texts();
  void assign(simdjson::dom::element value, std::vector<std::string_view>::const_iterator& next);

  const std::string_view json_;
  const simdjson::dom::element root_;
  std::optional<std::map<Place, std::string_view>> texts_;
};

}  // namespace penstock::detail
