// Parses and prints single values, such as the cells of a CSV file. It handles strings, characters, bools and the names
// of enums itself, and passes numbers and times on to their own parsers.
#include "runtime/formats/cells.hpp"

#include <algorithm>
#include <initializer_list>

#include "absl/strings/ascii.h"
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

// Returns the value of the enum that the text names, or null. kPartlyPaid also matches without its k. But "A-" and
// "C++" are not kA and kC.
const EnumName* enum_value_named(std::string_view text, const Shape& shape) {
  if (shape.names == nullptr || text.empty() || text.front() == '-' || text.back() == '-' ||
      absl::ascii_isdigit(static_cast<unsigned char>(text.front())))
    return nullptr;
  for (const Likeness likeness : {Likeness::kExact, Likeness::kLoose}) {
    for (const EnumName& each : shape.names()) {
      const std::string_view name = each.name;
      if (name.empty()) continue;
      const bool has_k = name.size() > 1 && name[0] == 'k' && absl::ascii_isupper(static_cast<unsigned char>(name[1]));
      if (is_same_name(text, name, likeness) || (has_k && is_same_name(text, name.substr(1), likeness))) return &each;
    }
  }
  return nullptr;
}

}  // namespace

Refusal read_cell(std::string_view text, const Shape& shape, void* to, const Spelling& spelling,
                  DialectEvidence& evidence) {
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
      return read_time(text, shape, to, spelling, evidence);
    default:
      break;
  }
  if (const EnumName* const named = enum_value_named(text, shape)) return store_integer(named->value, shape, to);
  const Refusal why = read_number(text, shape, to, spelling, evidence);
  return why == kNoNumber && shape.names != nullptr
             ? "is neither a number nor the name of a value up to 126 in the member's enum"
             : why;
}

Refusal read_lone_cell(std::string_view text, const Shape& shape, void* to, const Spelling& spelling) {
  // No other cell can show the decimal mark, so a floating-point number is assumed to have a point.
  DialectEvidence evidence{.assumed = has_fractions(shape) ? DialectEvidence::kPoint : 0};
  return read_cell(text, shape, to, spelling, evidence);
}

void write_cell(const Shape& shape, const void* from, std::string& out) {
  switch (shape.kind) {
    case Shape::Kind::kString:
      out += shape.string_in(from);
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

bool means_nothing(std::string_view text, const Shape& shape) {
  // Most cells begin with a digit, which none of the words below does.
  if (!text.empty() && text.front() >= '0' && text.front() <= '9') return false;
  text = without_spaces(text);
  // "nan" is a value for a floating-point member. Likewise, a word such as "none" is a value if the member's enum has
  // it.
  const bool is_mark =
      is_any_of(text, {"", "na", "n/a", "#n/a", "null", "none", "\\N", "<na>", "nat", "(null)", "nil"}) ||
      (shape.kind != Shape::Kind::kFloat && is_any_of(text, {"nan"}));
  return is_mark && enum_value_named(text, shape) == nullptr;
}

bool needs_guard(std::string_view text) {
  // A telephone number has neither an operator nor a name, so it is no formula.
  if (text.size() > 1 && text[0] == '+' && absl::ascii_isdigit(static_cast<unsigned char>(text[1])) &&
      text.find_first_not_of("0123456789 ", 1) == std::string_view::npos)
    return false;
  const std::size_t first = text.find_first_not_of("' ");
  return first != std::string_view::npos && std::string_view("=+-@\t\r\n").find(text[first]) != std::string_view::npos;
}

}  // namespace penstock::detail
