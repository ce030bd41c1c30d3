// Repairs JSON that Python and JavaScript write, but a strict parser refuses: NaN and Infinity without quotes, and half
// of a surrogate pair, such as a lone \ud83d. JsonReader tries this repair only after a text has failed, so valid texts
// cost nothing extra.
#pragma once

#include <string>
#include <string_view>

namespace penstock::detail {

// NaN and the infinities become strings that begin with this character, U+FFFF, so that the reader can tell them from
// real strings. Unicode reserves the character for such internal uses.
inline constexpr std::string_view kNotFiniteMark = "\xEF\xBF\xBF";

struct MendedJson {
  std::string text;
  bool has_nan = false;  // the text had NaN or an infinity
};

// Turns NaN, Infinity and -Infinity into marked strings, and replaces each lone half of a surrogate pair with U+FFFD.
MendedJson mend_json(std::string_view text);

}  // namespace penstock::detail
