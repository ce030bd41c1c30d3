// Reads dates and times in their usual spellings, and writes them in ISO 8601. The public header of the same name lists
// the spellings.
#pragma once

#include <string>
#include <string_view>

#include "penstock/detail/formats/shape.hpp"
#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

// Reads the text into `to`, whose shape has the kind kTime or kDate. `evidence` decides the order of an ambiguous date.
Refusal read_time(std::string_view text, const Shape& shape, void* to, const Spelling& spelling,
                  DialectEvidence& evidence);
// Converts seconds since 1970 on a local clock to UTC. Without `has_clock`, they stand for the start of their day.
Refusal local_to_utc(std::int64_t& seconds, const absl::TimeZone& zone, bool has_clock);
void write_time(const Shape& shape, const void* from, std::string& out);

}  // namespace penstock::detail
