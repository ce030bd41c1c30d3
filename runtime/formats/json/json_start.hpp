// Writes only the start of a large value as JSON, for the option show_elements. writer.cpp implements it.
#pragma once

#include <string>

#include "penstock/detail/formats/shape.hpp"

namespace penstock::detail {

// Writes like write_json(), but stops soon after `out` has more than kLongestShownJson bytes. See
// ElementView::hides_views.
void write_json_start(const Shape& shape, const void* value, bool hides_views, std::string& out);

}  // namespace penstock::detail
