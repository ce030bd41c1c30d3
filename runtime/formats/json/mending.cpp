// Rewrites JSON that Python and JavaScript write but simdjson refuses, so that a second attempt can parse it.
#include "runtime/formats/json/mending.hpp"

#include <charconv>

namespace penstock::detail {
namespace {

// JSON writes a character above U+FFFF as a *surrogate pair*: two escapes of six bytes, a high and a low half.
constexpr std::size_t kEscapeBytes = 6;
constexpr unsigned kHighHalf = 0xD800;
constexpr unsigned kLowHalf = 0xDC00;

// Returns the upper six bits of the code in an escape such as \ud83d, or 0 if the text begins with no such escape.
// These bits tell whether the code is the high or the low half of a surrogate pair.
unsigned block_of_escape(std::string_view text) {
  if (text.size() < kEscapeBytes || !text.starts_with("\\u")) return 0;
  unsigned code = 0;
  const char* const end = text.data() + kEscapeBytes;
  return std::from_chars(text.data() + 2, end, code, 16).ptr == end ? code & 0xFC00U : 0;
}

// Returns the word if the text begins with NaN or an infinity that is not used as a key, or else an empty text.
std::string_view word_for_no_number(std::string_view text) {
  for (const std::string_view word : {"NaN", "Infinity", "-Infinity"}) {
    if (text.starts_with(word) && !text.substr(word.size()).starts_with(':')) return word;
  }
  return {};
}

}  // namespace

MendedJson mend_json(std::string_view text) {
  MendedJson mended;
  // Each pass takes one piece: a whole pair, a lone half, a word such as NaN, or any other character or escape.
  for (bool is_in_string = false; !text.empty();) {
    std::string_view taken = text.substr(0, is_in_string && text.front() == '\\' ? 2 : 1);
    const unsigned block = is_in_string ? block_of_escape(text) : 0;
    if (block == kHighHalf && block_of_escape(text.substr(kEscapeBytes)) == kLowHalf) {
      mended.text += taken = text.substr(0, 2 * kEscapeBytes);
    } else if (block == kHighHalf || block == kLowHalf) {
      taken = text.substr(0, kEscapeBytes);
      mended.text += "\\uFFFD";
    } else if (const std::string_view word = is_in_string ? "" : word_for_no_number(text); !word.empty()) {
      mended.text.append("\"").append(kNotFiniteMark).append(taken = word).append("\"");
      mended.has_nan = true;
    } else {
      mended.text += taken;
      is_in_string = is_in_string != (taken == "\"");  // a quote that is not escaped begins or ends a string
    }
    text.remove_prefix(taken.size());
  }
  return mended;
}

}  // namespace penstock::detail
