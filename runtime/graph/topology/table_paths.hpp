// Finds the sources that fill the table of a look_up(), and the nodes between them that combine elements. The function
// locks shape_mutex().
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/source_throttle.hpp"

namespace penstock::detail {

// A node without an input, whose elements become rows of the table.
struct TableSource {
  std::string name;
  std::shared_ptr<SourceThrottle> throttle;  // null for a Stream that gets its elements from emit()
  // The name of a node after which a row may depend on several elements of the source. Empty if there is none.
  std::string obstacle;
};
// Returns the sources of a table. `rows` is the second input of a look_up().
std::vector<TableSource> sources_of_table(Upstreams& rows);

}  // namespace penstock::detail
