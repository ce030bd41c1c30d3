// Dates and times as text. The public header of the same name lists the spellings.
#pragma once

#include <string>
#include <string_view>

#include "penstock/detail/formats/shape.hpp"
#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

// For shapes of the kinds kTime and kDate.
Refusal read_time(std::string_view text, const Shape& shape, void* to, const Spelling& spelling, Habits& habits);
void write_time(const Shape& shape, const void* from, std::string& out);

}  // namespace penstock::detail
