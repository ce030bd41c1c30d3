// The node of map_batches() on a distributed stream. It groups elements in the client, so that a worker can call the
// function once for each batch.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/streams/batch_call.hpp"
#include "client/streams/loose_end.hpp"
#include "client/streams/ordered_queue.hpp"
#include "client/streams/outage_waits.hpp"
#include "client/streams/remote_rows.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/nodes/options.hpp"

namespace penstock::detail {

// Collects finished elements on the client's loop. Passes the elements of a batch on as soon as its task is submitted,
// each with a cell for its result. They keep their tickets, and so their slots, tokens and dead letters.
class RemoteBatchNode : public Operator<RemoteBatchNode, RemoteElement, RemoteElement>,
                        public Cancellable,
                        public WaitsOutOutages {
 public:
  RemoteBatchNode(const NodeContext& context, PortPtr port, std::shared_ptr<ScatterGate> gate, Stage stage,
                  TaskOptions task_options, const BatchOptions& options);
  ~RemoteBatchNode() override;

  void receive(RemoteElement element, Delivery& delivery);
  void mark_now(Mark mark, Delivery& delivery) override;
  void report(NodeReport& report) const override;

  // These two functions affect the batches that are submitted from now on.
  void set_options(TaskOptions options);
  void set_name(std::string name) override;

 private:
  void cancel_work() override;
  void pump();
  void add(OrderedQueue::Item item, std::size_t slots);
  void close_batch();
  PlanPtr plan();

  const PortPtr port_;
  const std::shared_ptr<ScatterGate> gate_;
  const BatchOptions options_;
  const std::string function_;  // the name of the user's function
  std::shared_ptr<OrderedQueue> queue_;

  Mutex mutex_;
  Stage stage_ PENSTOCK_GUARDED_BY(mutex_);
  TaskOptions task_options_ PENSTOCK_GUARDED_BY(mutex_);
  PlanPtr plan_ PENSTOCK_GUARDED_BY(mutex_);
  bool is_plan_outdated_ PENSTOCK_GUARDED_BY(mutex_) = true;

  // Only the client's loop uses the remaining members.
  std::vector<BatchElement> batch_;
  std::vector<RemoteElement> waiting_;  // the elements of the batch, and the failed ones between them
  // An entry of these two may be a run, so their elements are counted here.
  std::size_t in_batch_ = 0;
  std::size_t in_waiting_ = 0;
  // The watermarks between the elements of waiting_. The key is the number of entries before the watermark.
  std::map<std::size_t, EventNanos> watermarks_;
  Loop::Timer timer_;
  // This makes drain() wait while a batch is open.
  Flight flight_;
  FilteredRows filtered_;
  // It keeps marks behind the tasks if the graph is persisted and no node follows this one.
  LooseEnd loose_end_{*this, port_};
};

}  // namespace penstock::detail
