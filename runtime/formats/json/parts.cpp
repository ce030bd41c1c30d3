#include "runtime/formats/json/parts.hpp"

#include <cstddef>

namespace penstock::detail {

std::string_view trimmed_json(std::string_view json) {
  const auto is_space = [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; };
  while (!json.empty() && is_space(json.front())) json.remove_prefix(1);
  while (!json.empty() && is_space(json.back())) json.remove_suffix(1);
  return json;
}

JsonParts parts_of_json(std::string_view json) {
  JsonParts parts;
  const bool is_object = json.starts_with('{');
  if (!json.ends_with(is_object ? '}' : ']') || !(is_object || json.starts_with('['))) return parts;
  std::size_t begin = 1;
  std::ptrdiff_t depth = 0;
  for (std::size_t i = 1; i < json.size() && depth >= 0; ++i) {
    const char c = json[i];
    if (c == '"') {
      for (++i; i < json.size() && json[i] != '"'; ++i) i += json[i] == '\\' ? 1 : 0;
    } else if (depth == 0 && (c == ',' || c == ':' || i + 1 == json.size())) {
      const std::string_view part = trimmed_json(json.substr(begin, i - begin));
      if (!part.empty()) (c == ':' ? parts.keys : parts.values).push_back(part);
      begin = i + 1;
    } else if (c == '[' || c == '{') {
      ++depth;
    } else if (c == ']' || c == '}') {
      --depth;
    }
  }
  parts.is_complete = begin == json.size() && parts.keys.size() == (is_object ? parts.values.size() : 0);
  return parts;
}

}  // namespace penstock::detail
