// Keeps a node alive while a coroutine of that node runs on its loop.
#pragma once

#include <memory>
#include <utility>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Store it in the completion handler of the coroutine. If the loop ends first, it destroys the handler without calling
// it. Then this object dismantles the node. Otherwise the node and its graph would keep each other alive.
template <class Node>
class WhileRunning {
 public:
  WhileRunning(Node& node, NodePtr self) : node_(&node), hold_(node.graph()), self_(std::move(self)) {}
  WhileRunning(WhileRunning&& other) noexcept
      : node_(std::exchange(other.node_, nullptr)), hold_(std::move(other.hold_)), self_(std::move(other.self_)) {}
  WhileRunning& operator=(WhileRunning&&) = delete;
  ~WhileRunning() {
    if (node_ != nullptr) node_->dismantle();
  }

  // Call it when the coroutine has ended. Calls then(node) like any other callback, which no longer owns the graph.
  template <class F>
  void over(F then) {
    const GraphVisit visit(hold_.get());
    // In a template, clang 16 does not destroy the argument of `hold_ = {}`, and the graph would never end.
    { const GraphHold released = std::move(hold_); }
    const NodePtr self = std::move(self_);
    then(*std::exchange(node_, nullptr));
  }

 private:
  Node* node_;
  GraphHold hold_;
  NodePtr self_;
};

}  // namespace penstock::detail
