// Makes texts from outside safe for a terminal, in the same way as the log does.
#pragma once

#include "penstock/detail/utf8.hpp"

namespace penstock::proto_text {

using detail::printable;
using detail::printable_lines;

}  // namespace penstock::proto_text
