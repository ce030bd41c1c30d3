#include "runtime/graph/slow_path.hpp"

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/log.hpp"

namespace penstock::detail {

void note_slow_path(NodeBase& node, const std::string& text) {
  const std::string whole = "'" + node.name() + "' " + text;
  {
    const MutexLock lock(shape_mutex());
    std::string& noted = node.need_meter().slow_path;
    if (!noted.empty()) return;
    noted = whole;
  }
  log(LogLevel::kWarning, "stream", whole);
}

}  // namespace penstock::detail
