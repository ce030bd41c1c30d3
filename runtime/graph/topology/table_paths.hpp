// Finds the sources that fill the table of a look_up(). The node must know them, to wait until they have loaded the
// table, and to delete a row when its source no longer has it. Deleting works only if each row comes from a single
// element of the source. So the search also finds the *obstacles* between a source and the table: nodes, such as a
// window, that may combine elements. TableLoad (detail/nodes/table_load.hpp) uses the result.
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
// Returns the sources of a table. `rows` is the second input of a look_up(). The function locks shape_mutex().
std::vector<TableSource> sources_of_table(Upstreams& rows);

}  // namespace penstock::detail
