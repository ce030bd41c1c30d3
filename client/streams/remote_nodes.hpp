// The nodes of distributed streams. They have no element types, because elements are encoded and functions are stages.
// They call no user functions, so they can run on any thread.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/streams/loose_end.hpp"
#include "client/streams/ordered_queue.hpp"
#include "client/streams/outage_waits.hpp"
#include "client/streams/outages.hpp"
#include "client/streams/remote_rows.hpp"
#include "client/streams/room.hpp"
#include "client/streams/saved_elements.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/block_function.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/in_order.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/remote_join.hpp"
#include "penstock/task.hpp"

namespace penstock::detail {

// Adds its stage to the element's plan.
class RemoteMapNode : public Operator<RemoteMapNode, RemoteElement, RemoteElement>,
                      public Offload,
                      public WaitsOutOutages {
 public:
  RemoteMapNode(NodeContext context, const char* kind, NodeFacts facts, PortPtr port, Stage stage, TaskOptions options)
      : Operator(std::move(context), Stateless{kind}, keeping_runs(facts)),
        port_(std::move(port)),
        function_(stage.function),
        stage_(std::move(stage)),
        options_(std::move(options)) {
    cannot_be_destroyed();
    stage_.node = life()->id();
  }

  void receive(RemoteElement element, Delivery& delivery);
  // Does what receive() does to the element, without passing it on. Thread-safe.
  void add_stage(RemoteElement& element);
  void mark_now(Mark mark, Delivery& delivery) override;
  void report(NodeReport& report) const override;
  std::unique_ptr<BlockStep> make_step(PlanContext& context) override;
  std::string obstacle_of_function(const std::string& module) override;
  FilteredRows& filtered_in_blocks() { return filtered_in_blocks_; }

  std::pair<Stage, TaskOptions> stage_and_options() {
    const MutexLock lock(mutex_);
    return {stage_, options_};
  }

  // These affect the elements that come from now on.
  void keep_inputs() { keeps_inputs_ = true; }  // in RemoteElement::input
  void set_options(TaskOptions options);
  void set_name(std::string name) override;

 private:
  PlanPtr extended(const PlanPtr& plan);
  bool belongs_to(const Plan& plan);

  const PortPtr port_;
  const std::string function_;  // its name
  Mutex mutex_;
  Stage stage_ PENSTOCK_GUARDED_BY(mutex_);
  TaskOptions options_ PENSTOCK_GUARDED_BY(mutex_);
  PlanPtr last_in_ PENSTOCK_GUARDED_BY(mutex_);  // a cache: the plan of the last element before and after this node
  PlanPtr last_out_ PENSTOCK_GUARDED_BY(mutex_);
  LooseEnd loose_end_{*this, port_};
  FilteredRows filtered_in_blocks_;
  std::atomic<bool> keeps_inputs_{false};
};

// Submits the element's task and passes the element on, in order, on the client's loop. Stands before timing nodes.
class RemoteHopNode : public Operator<RemoteHopNode, RemoteElement, RemoteElement>,
                      public SavedElements,
                      public Cancellable {
 public:
  RemoteHopNode(NodeContext context, const ElementForm& form)
      : Operator(std::move(context), Stateless{"hop"}, kTransportNode),
        SavedElements(form),
        port_(form.port),
        sequence_(track_sequence(*this)) {
    cannot_be_destroyed();
  }

  void receive(RemoteElement element, Delivery& delivery);

  void mark_now(Mark mark, Delivery& delivery) override;
  void report(NodeReport& report) const override;

 private:
  const PortPtr port_;
  const Shared<SequenceTracker> sequence_;
  InnerWatermarks watermarks_;
};

// The base of nodes that stand before local nodes over futures. Failed elements can skip those local nodes. Elements in
// windows and joins give up their slots in the in-flight limit, because they can stay there for long.
class BeforeLocal : public InOrder, public SavedElements {
 public:
  void pass_errors_to(RemoteOutlet& around) { around_ = &around; }
  // For an input of a zip(): a failed element drops its partners.
  void set_feeds_zip() { feeds_zip_ = true; }
  void report(NodeReport& report) const override;

 protected:
  BeforeLocal(NodeContext context, const char* kind, const ElementForm& form, Want want)
      : InOrder(std::move(context), kind, kTransportNode, form.port, Order::kArrival, want), SavedElements(form) {}

  // The ticket that the element has in the local nodes.
  Ticket held(const Ticket& ticket) const { return holds_slots() ? ticket : Ticket(); }
  bool goes_around(const Outcome& outcome) const { return around_ != nullptr && outcome.error; }
  void push_around(const Ticket& ticket, CellPtr failed, Delivery& delivery);

 private:
  RemoteOutlet* around_ = nullptr;
  bool feeds_zip_ = false;
  OutageWatch outages_;
};

// Passes on elements when their tasks have finished.
class RemoteSettledNode : public BeforeLocal, public RemoteOutlet {
 public:
  RemoteSettledNode(NodeContext context, const ElementForm& form)
      : BeforeLocal(std::move(context), "settled", form, Want::kAnywhere) {}
  NodeBase& node() override { return *this; }
  // Lets the windows that the elements of a run complete leave as a run too.
  void pass_runs_to(RemoteAssemble& assemble) { assemble_ = &assemble; }

 private:
  void emit_settled(const Ticket& ticket, const CellPtr& cell, Delivery& delivery) override;
  void emit_values(const Ticket& ticket, Values values, const CellPtr& owner, Delivery& delivery) override;
  std::size_t at_once(const Ticket& ticket, Values values) const override;

  RemoteAssemble* assemble_ = nullptr;
};

// Makes one element for each value in the output of flatten_stage().
class RemoteFlattenNode : public InOrder, public NewElementsOutlet, public Offload {
 public:
  RemoteFlattenNode(NodeContext context, PortPtr port, std::shared_ptr<ScatterGate> gate, BlockFunction::Make make)
      : InOrder(std::move(context), "flatten", {.keeps_runs = true}, std::move(port)),
        room_(Room::create(std::move(gate))),
        items_(make) {}
  BlockFunction::Make items() const { return items_; }
  std::unique_ptr<BlockStep> make_step(PlanContext& context) override;
  void report(NodeReport& report) const override;
  NodeBase& node() override { return *this; }

 private:
  void emit_settled(const Ticket& ticket, const CellPtr& cell, Delivery& delivery) override;
  void emit_values(const Ticket& ticket, Values values, const CellPtr& owner, Delivery& delivery) override;
  std::size_t at_once(const Ticket& ticket, Values values) const override;
  void push_items(std::vector<std::string_view> items, std::vector<Ticket::Element> elements, const CellPtr& owner,
                  Delivery& delivery);

  const std::shared_ptr<Room> room_;
  const BlockFunction::Make items_;
};

// Splits the output of key_stage() into key and element. Failed elements always skip the local nodes, because they have
// no key.
class RemoteKeyNode : public BeforeLocal, public Outlet<KeyedElement> {
 public:
  RemoteKeyNode(NodeContext context, const ElementForm& form)
      : BeforeLocal(std::move(context), "key", form, Want::kHere) {}
  NodeBase& node() override { return *this; }

 private:
  void emit_settled(const Ticket& ticket, const CellPtr& cell, Delivery& delivery) override;
};

// Makes one value of the elements of a window.
template <class Part>
class RemoteAssembleVector : public RemoteAssemble, public Receiver<RemoteAssembleVector<Part>, std::vector<Part>> {
 public:
  using RemoteAssemble::RemoteAssemble;
  NodeBase& node() override { return *this; }

  void receive(const std::vector<Part>& parts, Delivery& delivery) {
    Parts all = Parts::sequence(parts.size());
    for (const Part& part : parts) all.add(element_of(part));
    push_value(all.take(), delivery);
  }

 private:
  static const RemoteElement& element_of(const RemoteElement& element) { return element; }
  static const RemoteElement& element_of(const KeyedElement& keyed) { return keyed.element; }
};

// Removes the key from an element.
class RemoteUnkeyNode : public Operator<RemoteUnkeyNode, KeyedElement, RemoteElement> {
 public:
  explicit RemoteUnkeyNode(NodeContext context) : Operator(std::move(context), Stateless{"unkey"}, kTransportNode) {
    cannot_be_destroyed();
    life()->set_names_upstream();
  }
  void receive(const KeyedElement& keyed, Delivery& delivery) { push_down(keyed.element, delivery); }
  void report(NodeReport& report) const override;
};

}  // namespace penstock::detail
