// PostgreSQL leaves a large value (a *toasted* one) out of an update that has not changed it. Debezium sends a placeholder
// instead, which must not replace the value.
#pragma once

#include <cstdint>

#include "penstock/detail/formats/shape.hpp"

namespace penstock::schemas {

// Returns a bit for each member of the struct that has the placeholder.
std::uint32_t unchanged_members(const detail::Shape& shape, const void* row);

}  // namespace penstock::schemas
