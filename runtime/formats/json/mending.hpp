// Repairs JSON that Python and JavaScript write, but a strict parser refuses. JsonReader tries this only after a text
// has failed.
#pragma once

#include <string>
#include <string_view>

namespace penstock::detail {

// A number that is not finite becomes a string with this start. Unicode reserves the character for such internal uses.
inline constexpr std::string_view kNotFiniteMark = "\xEF\xBF\xBF";

struct MendedJson {
  std::string text;
  bool has_nan = false;  // the text had NaN or an infinity
};

// Puts NaN, Infinity and -Infinity in quotes, and replaces each half of a surrogate pair with U+FFFD.
MendedJson mend_json(std::string_view text);

}  // namespace penstock::detail
