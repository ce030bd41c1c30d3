// A mark, such as the end of the stream, must not overtake the elements before it. So a node that queues elements must
// also delay its marks, and a Backlog does that for it. The node calls entered() when it stores an element, left() when
// that element has gone, and pass() for each mark. After entered(), entered() and pass(end), the second left() passes
// the end on.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/mark.hpp"
#include "penstock/detail/owned.hpp"

namespace penstock::detail {

class NodeBase;

// Counts the stored elements of a node, which must leave in the order in which they have entered, and keeps each mark
// until the elements before it have left. It only counts, so each node keeps its own container. Use it on the node's
// thread.
class Backlog {
 public:
  // In a cycle, elements can enter after the end. The end waits for them too (kLast), or only for the earlier ones
  // (kInTurn).
  enum class End : std::uint8_t { kLast, kInTurn };
  using Pass = absl::FunctionRef<void(Mark, Delivery&)>;

  explicit Backlog(End end = End::kLast);
  ~Backlog();

  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }

  // The node has stored an element, whose emit() waits. Returns true if it is the only one.
  bool entered() { return size_++ == 0; }
  // The node has stored an element whose emit() returns, so drain() waits until the backlog is empty. Returns true if
  // it is the only element.
  bool entered(const Shared<Graph>& graph) {
    if (empty()) flight_ = Flight(graph);
    return entered();
  }

  // The oldest element was delivered or dropped. Passes the marks that waited for it to the nodes downstream of `node`,
  // or to `pass`. Returns false if it was the last element, even if those nodes have caused new ones.
  bool left(NodeBase& node) {
    if (size_ == 1 || marks_) return left_slowly(node);
    --size_;
    return true;
  }
  bool left(Pass pass);

  // Passes the mark to the nodes downstream of `node`, now or when the elements before it have left.
  void pass(NodeBase& node, Mark mark, Delivery& delivery);
  // Keeps the mark until left() passes it on. The backlog must not be empty(). A watermark does not make its emit()
  // wait.
  void keep(NodeBase& node, Mark mark, Delivery& delivery);

  // Works like pass(), but passes a barrier at once. It is for a node that saves its stored elements in snapshots, so
  // the barrier need not wait for them.
  void pass_or_overtake(NodeBase& node, Mark mark, Delivery& delivery);
  // Such a node must also save the watermarks that wait among its `stored` elements. SavedState::backlog() does that
  // with these two functions. Each watermark comes with the number of elements before it.
  using Watermarks = std::vector<std::pair<std::uint64_t, EventNanos>>;
  Watermarks watermarks_among(std::size_t stored) const;
  void restore(NodeBase& node, std::size_t stored, const Watermarks& watermarks);
  // Returns the delivery of the end or of a Mark::hurrying_probe(), while that mark waits. Otherwise returns null. A
  // node should then emit its elements without waiting for a timer.
  Delivery* waiting_end();

  // Releases the marks and drain(), for a node that was destroyed.
  void abandon();

 private:
  struct Marks;
  bool left_slowly(NodeBase& node);

  Flight flight_;       // makes drain() wait
  Owned<Marks> marks_;  // null unless a mark waits
  std::uint32_t size_ = 0;
  const End end_;
};

}  // namespace penstock::detail
