// Reads a row from JSON without a schema. It has the rules of parse_json(), except for the values that Kafka Connect writes in a
// form which only the schema explains.
#pragma once

#include <cstdint>
#include <string_view>

#include "penstock/detail/formats/shape.hpp"

namespace penstock::schemas {

// Reads an object into a struct. Throws Mismatch. Returns a bit for each member that it leaves out, because the value is Debezium's
// placeholder. With `is_lenient`, it also leaves out those whose values are missing or do not fit.
std::uint32_t read_json_row(std::string_view json, const detail::Shape& shape, void* row, bool is_lenient);

// Returns the text of the value with this key in an object, or "null".
std::string_view json_value_of(std::string_view object, std::string_view key);

}  // namespace penstock::schemas
