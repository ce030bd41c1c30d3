// Lets the layer `monitor` watch a graph, although the graph may not include that higher layer. The graph calls these
// interfaces, and `monitor` implements them. A GraphObserver equips each node, for example with a *meter*, which counts
// the node's elements. An ElementObserver takes samples of the elements of one node, for the option show_elements.
#pragma once

#include <any>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <string>
#include <string_view>
#include <typeinfo>

#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/outlet_meter.hpp"

namespace penstock::detail {

class Delivery;
class Upstreams;
struct ElementCalls;
struct StoredType;

// Observers see only the first nodes of a graph. A larger graph is too large to look at, and describing it each second
// would take too long.
inline constexpr std::size_t kMostNodes = 1000;

// Gets each node of the graphs to which Graph::add_observer() has added it, also the nodes that join them later. An
// observer has static storage, and serves any number of graphs.
class GraphObserver {
 public:
  // Prepares the node for observation. It may be called again for the same node.
  virtual void observe(NodeBase& node) const PENSTOCK_REQUIRES(shape_mutex()) = 0;
  // Called when the graph is destroyed, while it still has its nodes.
  virtual void graph_ends(Graph& /*graph*/) const PENSTOCK_REQUIRES(shape_mutex()) {}

 protected:
  ~GraphObserver() = default;
};

// Sees the elements and keys of one node, for the option show_elements. The node's meter owns it. All functions are
// thread-safe, and none makes an element fail.
class ElementObserver {
 public:
  virtual ~ElementObserver() = default;

  // Pushes an element that has a turn into the inlet of the observed node, times the node, and looks at the element.
  virtual void push(Upstreams& inlet, void* value, const ElementCalls& calls, MeterTurn turn, Delivery& delivery) = 0;
  // Reports an element that the node has emitted in a turn. Returns false if elements of this type cannot be shown.
  virtual bool emitted(const std::type_info& type, const void* element, MeterTurn turn, const Delivery& delivery) = 0;
  // Reports an element that the node has found to be late.
  virtual void is_late(const std::type_info& type, const void* element, const Delivery& delivery) = 0;
  // The node has given up on an element. `element` is empty unless the node's error policy has kept it.
  virtual void failed(NodeBase& node, const std::exception_ptr& error, const std::any& element,
                      const Delivery& delivery) = 0;

  // Adds `elements` to the number of elements that the node has got with this key. `type` describes the type of the
  // key.
  virtual void count_key(const void* key, const StoredType& type, std::uint64_t elements) noexcept = 0;
  // Does the same for a key that is encoded already. `signature` describes its type. If that is null, the key is JSON.
  virtual void count_encoded_key(std::string_view key, std::string (*signature)(), std::uint64_t elements) noexcept = 0;
};

// Returns the observer of the node, or null unless the node shows its elements. Thread-safe.
ElementObserver* samples_of(const NodeBase& node);

}  // namespace penstock::detail
