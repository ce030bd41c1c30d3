// Finds the texts in a value that JSON cannot hold, because they are not UTF-8. dead_letter_file() also writes them in
// Base64, so that no byte is lost.
#pragma once

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "penstock/detail/formats/shape.hpp"

namespace penstock::detail {

// Calls found() for each text that is not UTF-8. The path of the text begins with `path`, and continues like
// ".headers[0].value".
void find_invalid_texts(const Shape& shape, const void* value, const std::string& path,
                        absl::FunctionRef<void(const std::string& path, std::string_view bytes)> found);

}  // namespace penstock::detail
