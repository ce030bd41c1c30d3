// The connections and threads of a connector may outlive its graph. This function wraps the user's on_notice, so that
// the last handle of the graph waits for a running call, and no call begins afterwards.
#pragma once

#include <string_view>
#include <utility>

#include "penstock/detail/graph/graph.hpp"
#include "penstock/log.hpp"
#include "penstock/reconnect.hpp"

namespace penstock::connectors {

// A later notice concerns no stream any more, so it is logged only as information.
inline ReconnectOptions while_graph_lasts(const detail::Shared<detail::Graph>& graph, ReconnectOptions options) {
  if (!options.on_notice) return options;
  options.on_notice = [graph, tell = std::move(options.on_notice)](std::string_view text) {
    if (const detail::UserCall call{graph}) return tell(text);
    detail::log(LogLevel::kInfo, "stream", text);
  };
  return options;
}

}  // namespace penstock::connectors
