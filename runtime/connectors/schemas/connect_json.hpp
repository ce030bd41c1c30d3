// Converts JSON with a schema of Kafka Connect to Avro. Such a schema has the scale of each decimal and the unit of each time,
// under the same names as in Avro.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "runtime/connectors/schemas/registry_client.hpp"
#include "runtime/formats/json/parts.hpp"

namespace penstock::schemas {

// All of these functions throw Mismatch.

// Returns the Avro schema for the JSON of a Connect schema.
std::shared_ptr<const WriterSchema> schema_of_connect(std::string_view json);
// Appends the Avro for a JSON value, whose type is from such a schema.
void append_connect_value(const AvroType& type, std::string_view json, std::string& out);

// Splits an object or an array.
detail::JsonParts split_json(std::string_view json);
// Returns the text of a JSON string.
std::string unquoted_json(std::string_view json);

}  // namespace penstock::schemas
