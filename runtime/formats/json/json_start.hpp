// Writes only the start of a large value as JSON. The option show_elements shows samples of a stream's elements, and
// cuts each after kLongestShownJson bytes (runtime/monitor/element_json.hpp). Writing all of a large element would
// waste time. writer.cpp implements this file.
#pragma once

#include <string>

#include "penstock/detail/formats/shape.hpp"

namespace penstock::detail {

// Writes like write_json(), but stops soon after `out` has more than kLongestShownJson bytes. With `hides_views`, it
// writes a placeholder for each std::string_view, because a user function may have freed that text.
void write_json_start(const Shape& shape, const void* value, bool hides_views, std::string& out);

}  // namespace penstock::detail
