// Compares names, and shows users' text in messages.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace penstock::detail {

// How closely two names match. The closest match wins.
enum class Likeness : std::uint8_t {
  kExact,
  kLoose,  // except for letter case, spaces, hyphens, underscores and a leading #
  kBare,   // and for other punctuation
};
inline constexpr std::array kLikenesses{Likeness::kExact, Likeness::kLoose, Likeness::kBare};

bool is_same_name(std::string_view a, std::string_view b, Likeness likeness = Likeness::kBare);

// The name without all that the likeness ignores.
std::string loose_name(std::string_view name, Likeness likeness = Likeness::kLoose);

// The start of the text in single quotes, in one line that cannot control a terminal.
std::string quoted_start(std::string_view text);

}  // namespace penstock::detail
