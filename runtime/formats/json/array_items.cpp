// Finds where each item of a large JSON array begins and ends, so that from_jsonl() can parse one item at a time.
#include "runtime/formats/json/array_items.hpp"

#include <utility>

namespace penstock::detail {

// A [ alone does not suffice: a { or ] must follow. A log may begin with a line such as "[INFO] starting", and then
// only that line must fail.
std::optional<bool> begins_with_array(std::string_view text, bool is_last) {
  constexpr std::size_t kLongestStart = 4096;
  constexpr std::string_view kSpaces = " \t\r\n";
  text = text.substr(0, kLongestStart);
  const std::size_t first = text.find_first_not_of(kSpaces);
  if (first != std::string_view::npos && text[first] != '[') return false;
  const std::size_t second = first == std::string_view::npos ? first : text.find_first_not_of(kSpaces, first + 1);
  if (second != std::string_view::npos) return text[second] == '{' || text[second] == ']';
  return is_last || text.size() == kLongestStart ? std::optional(false) : std::nullopt;
}

std::size_t ArrayItems::skip_gap(std::string_view text) {
  std::size_t at = 0;
  for (; at < text.size() && !is_in_item_; ++at) {
    if (text[at] == (is_open_ ? ']' : '[')) {
      is_open_ = !is_open_;
    } else if (std::string_view(" \t\r\n,\x1A").find(text[at]) == std::string_view::npos) {
      is_in_item_ = true;
      break;
    }
  }
  return at;
}

// A line break ends a string here, because no valid string has one. So a missing quote affects only its own line.
std::size_t ArrayItems::scan(std::string_view text) {
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (is_in_string_ && c != '\n') {
      // A quote ends the string, unless a backslash that is not escaped itself comes before it.
      if (!std::exchange(is_escaped_, !is_escaped_ && c == '\\')) is_in_string_ = c != '"';
      continue;
    }
    is_in_string_ = c == '"';
    is_escaped_ = false;
    // In the array, an item without brackets ends before the next separator. After the array, each line is an item.
    if (is_open_ ? depth_ == 0 && (c == ',' || c == '\n' || c == ']') : c == '\n') {
      is_in_item_ = false;
      depth_ = 0;
      return at;
    }
    if (c == '{' || c == '[') ++depth_;
    // In the array, an item with brackets ends with the one that closes its first.
    if ((c == '}' || c == ']') && depth_ > 0 && --depth_ == 0 && is_open_) {
      is_in_item_ = false;
      return at + 1;
    }
  }
  return text.size();
}

}  // namespace penstock::detail
