// The base classes of nodes that handle the results of tasks, such as gather().
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/inner_watermarks.hpp"
#include "penstock/detail/nodes/offload.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/detail/remote_element.hpp"
#include "penstock/scatter_options.hpp"

namespace penstock::detail {

class OrderedQueue;
class Scatter;
class ScatterGate;
class UnfinishedElements;

using RemoteOutlet = Outlet<RemoteElement>;

// The outlet of a node that makes new elements, such as flatten().
class NewElementsOutlet : public RemoteOutlet {
 protected:
  ~NewElementsOutlet() = default;
  // Passes these values on, as one run unless they are few. `owner` keeps their bytes.
  void push_new(Ticket ticket, std::vector<std::string_view> values, std::shared_ptr<const void> owner,
                Delivery& delivery);
};

// emit_settled() gets finished elements one at a time, on the node's loop and by default in the order of their arrival.
// The next one comes after the previous one has been delivered. Filtered elements are skipped.
class InOrder : public NodeBase, public Receiver<InOrder, RemoteElement>, public Cancellable {
 public:
  InOrder(NodeContext context, const char* kind, NodeFacts facts, PortPtr port, Order order = Order::kArrival,
          Want want = Want::kHere);
  ~InOrder() override;

  void receive(RemoteElement element, Delivery& delivery);
  void report(NodeReport& report) const override;
  std::int64_t filtered_rows() const;
  // Returns the number of elements that wait in this node.
  std::size_t in_flight() const;

 protected:
  void mark_now(Mark mark, Delivery& delivery) override;

  // The saves() and on_restored() of a node whose barriers may overtake elements: see unfinished_elements.hpp.
  void save_unfinished(SavedState& saved);
  void submit_unfinished();

  // The cell has settled.
  virtual void emit_settled(const Ticket& ticket, const CellPtr& cell, Delivery& delivery) = 0;
  // The same for elements of a run: for one that was not dropped, or for as many as at_once() has chosen.
  using Values = std::span<const std::string_view>;
  virtual void emit_values(const Ticket& ticket, Values values, const CellPtr& owner, Delivery& delivery);
  virtual std::size_t at_once(const Ticket&, Values) const { return 1; }
  // A gather() decodes a batch of a block's values together, and shows it as a hint (upcoming.hpp). The batch replaces
  // the previous one. decode_ahead() stops at the first invalid value, and returns how many values it has decoded.
  virtual std::size_t decode_ahead(Values) { return 0; }
  virtual void emit_decoded(std::size_t /*index*/, Delivery&) {}

 private:
  struct Rest;
  void cancel_work() override;
  void pump();
  void let_overtake_soon(Mark barrier);
  bool deliver_of_run();
  bool deliver_block_values();
  bool deliver_watermark(Mark mark);
  bool deliver_one(Ticket& ticket, absl::FunctionRef<void(Delivery&)> emit);

  const PortPtr port_;
  const Want want_;  // for large values
  std::shared_ptr<OrderedQueue> queue_;
  const std::shared_ptr<Rest> rest_;
  InnerWatermarks watermarks_;
  std::shared_ptr<UnfinishedElements> unfinished_;  // usually null
};
extern template class Receiver<InOrder, RemoteElement>;

// The part of gather() that does not depend on the element type.
class Gather : public InOrder, public Offload {
 public:
  Gather(NodeContext context, PortPtr port, Order order);
  static constexpr const char* kWhyNoRetry =
      "has only the results and cannot run tasks again: use with({.retries = n}) directly after the map that fails";
  const char* why_no_retry() const override { return kWhyNoRetry; }
  bool waits_out_upstream() override;
  std::vector<NodePtr> hidden_nodes() override;
  // Whether it feeds local nodes of a distributed stream, so that the program has not asked for it.
  bool is_inner() const { return is_inner_; }
  void set_inner() { is_inner_ = true; }
  void wants_elements() override;
  void saves(SavedState& saved) override;
  void on_restored(Delivery& delivery) override;
  std::unique_ptr<BlockStep> make_step(PlanContext& context) override;
  void report(NodeReport& report) const override;
  // Call it after connecting a node whose results may overtake each other.
  void keep_runs_short();
  // The failed elements that another branch has reported. Thread-safe.
  std::int64_t repeated_errors() const { return repeated_errors_; }

 protected:
  // Applies the error policy to an element.
  void fail(const std::exception_ptr& error, const Ticket& ticket, Delivery& delivery);

 private:
  const Order order_;
  std::atomic<bool> is_inner_{false};
  std::atomic<std::int64_t> repeated_errors_{0};
};

// Visits the nearest scatter() on each way that leads to this node.
void each_scatter_before(NodeBase& last, absl::FunctionRef<void(Scatter&)> visit);

// Returns the local nodes of a distributed stream that lead to this node, and the inner Gather before them.
std::vector<NodePtr> local_nodes_before(NodeBase& node);

}  // namespace penstock::detail
