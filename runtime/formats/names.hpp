// Compares names, and shows users' text in messages.
#pragma once

#include <string>
#include <string_view>

namespace penstock::detail {

// The name in lower case, without spaces, hyphens, underscores and a leading #. Names match if these are equal.
std::string loose_name(std::string_view name);

// The start of the text in single quotes, in one line that cannot control a terminal.
std::string quoted_start(std::string_view text);

}  // namespace penstock::detail
