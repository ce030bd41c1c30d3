// A graph as data, for describe(), visualize() and external tools.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/graph_report.hpp"
#include "penstock/detail/graph/node_facts.hpp"
#include "penstock/loop.hpp"

namespace penstock::detail {

struct Description {
  struct Node {
    std::uint64_t id;  // NodeLife::id()
    std::string name;  // valid UTF-8
    std::string kind;
    Role role;
  };
  std::vector<Node> nodes;        // in the order of creation
  std::vector<EdgeReport> edges;  // sorted by `from`, then by `order`
};

// Describes all nodes of a graph. Thread-safe.
Description describe(Graph& graph);
// Describes these nodes, in this order, and the edges between them.
Description describe(const std::vector<NodeBase*>& nodes) PENSTOCK_REQUIRES(shape_mutex());

// "source", "sink", "map", "buffer", "window", "join" or "remote".
std::string_view word_of(Role role);
std::string to_json(const Description& description);
std::string to_dot(const Description& description);

// Draws DOT text to `file` with graphviz. `format` is a graphviz format such as "svg". Throws Error.
void draw(const std::string& dot, std::string_view format, const std::string& file, Duration timeout);

}  // namespace penstock::detail
