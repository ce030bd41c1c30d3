#include "runtime/formats/cells.hpp"

#include <algorithm>
#include <initializer_list>

#include "absl/strings/match.h"
#include "runtime/formats/numbers.hpp"
#include "runtime/formats/times.hpp"

namespace penstock::detail {
namespace {

bool is_any_of(std::string_view text, std::initializer_list<absl::string_view> words) {
  return std::ranges::any_of(words, [&](absl::string_view word) {
    return absl::EqualsIgnoreCase({text.data(), text.size()}, word);
  });
}

std::string_view without_spaces(std::string_view text) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  while (text.ends_with(' ')) text.remove_suffix(1);
  return text;
}

}  // namespace

Refusal read_cell(std::string_view text, const Shape& shape, void* to, const Spelling& spelling, Habits& habits) {
  if (shape.kind == Shape::Kind::kString) {
    static_cast<std::string*>(to)->assign(text);
    return nullptr;
  }
  if (shape.kind != Shape::Kind::kChar) text = without_spaces(text);
  if (text.empty()) return "is empty. To allow that, make the member a std::optional";
  switch (shape.kind) {
    case Shape::Kind::kChar:
      *static_cast<char*>(to) = text.front();
      return text.size() == 1 ? nullptr : "is not a single ASCII character";
    case Shape::Kind::kBool: {
      const bool is_true = is_any_of(text, {"true", "1", "yes", "y", "t", "on"});
      *static_cast<bool*>(to) = is_true;
      return is_true || is_any_of(text, {"false", "0", "no", "n", "f", "off"}) ? nullptr : "is neither true nor false";
    }
    case Shape::Kind::kTime:
    case Shape::Kind::kDate:
      return read_time(text, shape, to, spelling, habits);
    default:
      return read_number(text, shape, to, spelling.decimal, habits);
  }
}

void write_cell(const Shape& shape, const void* from, std::string& out) {
  switch (shape.kind) {
    case Shape::Kind::kString:
      out += *static_cast<const std::string*>(from);
      return;
    case Shape::Kind::kChar:
      out += *static_cast<const char*>(from);
      return;
    case Shape::Kind::kBool:
      out += *static_cast<const bool*>(from) ? "true" : "false";
      return;
    case Shape::Kind::kTime:
    case Shape::Kind::kDate:
      return write_time(shape, from, out);
    default:
      return write_number(shape, from, out);
  }
}

bool means_nothing(std::string_view text) {
  if (!text.empty() && text.front() >= '0' && text.front() <= '9') return false;
  return is_any_of(without_spaces(text), {"", "na", "n/a", "#n/a", "null", "none"});
}

bool needs_guard(std::string_view text) {
  const std::size_t first = text.find_first_not_of("' ");
  return first != std::string_view::npos && std::string_view("=+-@\t\r\n").find(text[first]) != std::string_view::npos;
}

}  // namespace penstock::detail
