// Dates and times as text. The public header of the same name lists the spellings.
#pragma once

#include <string>
#include <string_view>

#include "penstock/detail/formats/shape.hpp"
#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

// For shapes of the kinds kTime and kDate.
Refusal read_time(std::string_view text, const Shape& shape, void* to, const Spelling& spelling,
                  DialectEvidence& habits);
// Converts the seconds since 1970 on a local clock. Without `has_clock`, they stand for the start of their day.
Refusal local_to_utc(std::int64_t& seconds, const absl::TimeZone& zone, bool has_clock);
void write_time(const Shape& shape, const void* from, std::string& out);

}  // namespace penstock::detail
