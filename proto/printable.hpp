// Makes texts from outside safe to print. A name or an error text from another process could contain escape sequences
// that control the user's terminal. printable() writes control characters as escapes such as \u001b, and
// printable_lines() does the same but keeps line breaks.
//
// The log uses the same functions (utf8.hpp). This header gives them to the command-line tools and the worker, in the
// namespace of their other functions for texts.
#pragma once

#include "penstock/detail/utf8.hpp"

namespace penstock::proto_text {

using detail::printable;
using detail::printable_lines;

}  // namespace penstock::proto_text
