#include "penstock/detail/graph/description.hpp"

#include <algorithm>
#include <array>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/utf8.hpp"

namespace penstock::detail {
namespace {

struct Look {
  std::string_view word;
  std::string_view shape;  // graphviz
};

constexpr Look look(Role role) {
  switch (role) {
    case Role::kSource:
      return {"source", "invhouse"};
    case Role::kSink:
      return {"sink", "house"};
    case Role::kBuffer:
      return {"buffer", "cylinder"};
    case Role::kWindow:
      return {"window", "folder"};
    case Role::kJoin:
      return {"join", "trapezium"};
    case Role::kRemote:
      return {"remote", "component"};
    case Role::kMap:
      break;
  }
  return {"map", "box"};
}

Role role_of(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
  if (node.facts().role != Role::kMap) return node.facts().role;
  if (node.as_outlet() == nullptr) return Role::kSink;
  const auto inlets = node.inlets();
  if (inlets.size() > 1) return Role::kJoin;
  if (inlets.empty()) return Role::kSource;
  const bool entered = !inlets[0]->from().empty() || !inlets[0]->dead_letters_of().empty();
  return node.facts().takes_emits && !entered ? Role::kSource : Role::kMap;
}

void add_json(std::string& out, std::string_view text) {
  constexpr std::string_view kHex = "0123456789abcdef";
  out += '"';
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (static_cast<unsigned char>(c) < 0x20) {
      out += "\\u00";
      out += kHex[static_cast<unsigned char>(c) >> 4];
      out += kHex[static_cast<unsigned char>(c) & 15];
    } else {
      out += c;
    }
  }
  out += '"';
}

// graphviz interprets backslash escapes and HTML entities in labels.
void add_dot(std::string& out, std::string_view text) {
  out += '"';
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (c == '&') {
      out += "&amp;";
    } else if (c == '\n') {
      out += "\\n";
    } else {
      out += static_cast<unsigned char>(c) < 0x20 ? ' ' : c;
    }
  }
  out += '"';
}

class Collector {
 public:
  explicit Collector(const std::vector<NodeBase*>& nodes) : nodes_(nodes) {}

  Description collect() PENSTOCK_REQUIRES(shape_mutex()) {
    for (const auto& node : nodes_) ids_.insert(node->life()->id());
    for (const auto& node : nodes_) {
      description_.nodes.push_back(
          {node->life()->id(), valid_utf8(node->name()), valid_utf8(node->kind()), role_of(*node)});
      add_edges(*node);
    }
    return std::move(description_);
  }

 private:
  void add_edges(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex()) {
    std::size_t order = 0;
    if (auto* outlet = node.as_outlet()) {
      for (Upstreams* inlet : outlet->downstreams().inlets()) add_edge(node, *inlet, order++, false);
    }
    if (Upstreams* errors = node.dead_letter()) add_edge(node, *errors, order, true);
  }

  // Skips nodes that are not in nodes_.
  void add_edge(NodeBase& from, Upstreams& inlet, std::size_t order, bool errors) {
    NodeBase& to = inlet.node();
    if (ids_.count(to.life()->id()) == 0) return;
    const auto inlets = to.inlets();
    const auto input = std::find(inlets.begin(), inlets.end(), &inlet) - inlets.begin();
    description_.edges.push_back({from.life()->id(), to.life()->id(), order, static_cast<std::size_t>(input), errors});
  }

  const std::vector<NodeBase*>& nodes_;
  std::unordered_set<std::uint64_t> ids_;
  Description description_;
};

}  // namespace

Description describe(Graph& graph) {
  const MutexLock lock(shape_mutex());
  return describe(graph.borrowed_nodes());
}
Description describe(const std::vector<NodeBase*>& nodes) { return Collector(nodes).collect(); }

std::string_view word_of(Role role) { return look(role).word; }

std::string to_json(const Description& description) {
  std::string out = "{\"nodes\":[";
  const char* comma = "";
  for (const auto& node : description.nodes) {
    out += std::exchange(comma, ",");
    out += "{\"id\":" + std::to_string(node.id) + ",\"name\":";
    add_json(out, node.name);
    out += ",\"kind\":";
    add_json(out, node.kind);
    out += ",\"role\":";
    add_json(out, look(node.role).word);
    out += '}';
  }
  out += "],\"edges\":[";
  comma = "";
  for (const auto& edge : description.edges) {
    out += std::exchange(comma, ",");
    out += "{\"from\":" + std::to_string(edge.from) + ",\"to\":" + std::to_string(edge.to) +
           ",\"order\":" + std::to_string(edge.order) + ",\"input\":" + std::to_string(edge.input) +
           ",\"errors\":" + (edge.errors ? "true" : "false") + "}";
  }
  return out + "]}";
}

std::string to_dot(const Description& description) {
  std::unordered_map<std::uint64_t, int> branches;
  for (const auto& edge : description.edges) branches[edge.from] += edge.errors ? 0 : 1;
  std::string out = "digraph penstock {\n  node [fontname=\"sans-serif\"];\n";
  for (const auto& node : description.nodes) {
    out += "  n" + std::to_string(node.id) + " [label=";
    add_dot(out, node.name);
    out += ", shape=" + std::string(look(node.role).shape) + "];\n";
  }
  for (const auto& edge : description.edges) {
    out += "  n" + std::to_string(edge.from) + " -> n" + std::to_string(edge.to);
    if (edge.errors) {
      out += " [style=dashed]";
    } else if (branches[edge.from] > 1) {
      out += " [label=\"" + std::to_string(edge.order + 1) + "\"]";
    }
    out += ";\n";
  }
  return out + "}\n";
}

}  // namespace penstock::detail
