// Finds the texts in a value that JSON cannot hold, because they are not UTF-8.
#pragma once

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "penstock/detail/formats/shape.hpp"

namespace penstock::detail {

// Calls found() for each such text. Its path begins with `path`, and goes on like ".headers[0].value".
void find_invalid_texts(const Shape& shape, const void* value, const std::string& path,
                        absl::FunctionRef<void(const std::string& path, std::string_view bytes)> found);

}  // namespace penstock::detail
