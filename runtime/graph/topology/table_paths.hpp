// The paths from sources to the tables of look_up(). These functions lock shape_mutex().
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/source_throttle.hpp"

namespace penstock::detail {

struct TableSource {
  std::string name;
  std::shared_ptr<SourceThrottle> throttle;  // null for a Stream that gets its elements from emit()
  // The name of a node after which a row may depend on several elements of the source. Empty if there is none.
  std::string obstacle;
};
// `rows` is the second input of a look_up().
std::vector<TableSource> sources_of_table(Upstreams& rows);

}  // namespace penstock::detail
