// Converts between the text of a cell and a member that is a date or a time, for CSV and JSON. It reads the usual
// spellings, such as "4 Mar 2026 10:20 PM", and writes ISO 8601. penstock/formats/times.hpp lists the spellings. A
// result of type Refusal is null, or the reason why the text cannot be read.
#pragma once

#include <string>
#include <string_view>

#include "penstock/detail/formats/shape.hpp"
#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

// Reads the text into `to`, whose shape has the kind kTime or kDate. `evidence` decides the order of an ambiguous date.
Refusal read_time(std::string_view text, const Shape& shape, void* to, const Spelling& spelling,
                  DialectEvidence& evidence);
// Converts seconds since 1970 on a local clock to UTC. It refuses a time that a change of the clocks has skipped or
// repeated. Without `has_clock`, the text had only a date. The seconds then stand for the start of that day, which is
// never refused.
Refusal local_to_utc(std::int64_t& seconds, const absl::TimeZone& zone, bool has_clock);
void write_time(const Shape& shape, const void* from, std::string& out);
// Writes a time on the clock of the zone, with its offset. A member without a time of day is written as in UTC.
void write_local_time(const Shape& shape, const void* from, const absl::TimeZone& zone, std::string& out);

}  // namespace penstock::detail
