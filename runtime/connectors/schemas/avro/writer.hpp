// Derives the Avro schema of a C++ type, and writes its values. The two functions follow the same rules, case by case.
#pragma once

#include <string>
#include <typeinfo>

#include "penstock/detail/formats/shape.hpp"

namespace penstock::schemas {

// Returns the schema as JSON. `type` gives the outermost record its name. Throws Error if Avro has no such type.
std::string avro_schema_of(const detail::Shape& shape, const std::type_info& type);

// Appends a value in the binary encoding of that schema. Throws Mismatch.
void append_avro(const detail::Shape& shape, const void* value, std::string& out);

}  // namespace penstock::schemas
