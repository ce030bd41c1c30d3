// Writes only the start of a large value, for show_elements.
#pragma once

#include <string>

#include "penstock/detail/formats/shape.hpp"

namespace penstock::detail {

// Like write_json(), but it stops soon after `out` has more than kLongestShownJson bytes. See ElementView::hides_views.
void write_json_start(const Shape& shape, const void* value, bool hides_views, std::string& out);

}  // namespace penstock::detail
