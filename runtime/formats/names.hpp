// Compares the names of columns with the names of members, so that a source can read the column "Unit Price" into the
// member unit_price. The file also has quoted_start(), which shows such a name or another text of the user in a
// message.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace penstock::detail {

// How closely two names match. The closest match wins.
enum class Likeness : std::uint8_t {
  kExact,
  kLoose,  // equal except for letter case, spaces, hyphens, underscores and a leading #
  kBare,   // like kLoose, and other punctuation is ignored too
};
inline constexpr std::array kLikenesses{Likeness::kExact, Likeness::kLoose, Likeness::kBare};

bool is_same_name(std::string_view a, std::string_view b, Likeness likeness = Likeness::kBare);

// Returns the name in lower case, without the characters that the likeness ignores.
std::string loose_name(std::string_view name, Likeness likeness = Likeness::kLoose);

// Returns the start of the text in single quotes, in one line that cannot control a terminal.
std::string quoted_start(std::string_view text);

}  // namespace penstock::detail
