// The node for accumulate() of distributed streams.
#pragma once

#include <cstddef>
#include <deque>
#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/core/travel_cost.hpp"
#include "client/keyed/keyed_tasks.hpp"
#include "client/streams/ordered_queue.hpp"
#include "client/streams/outages.hpp"
#include "client/streams/remote_rows.hpp"
#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

// Runs one task at a time, with the state and a batch of the elements that are ready by then. Each task returns the new
// state, so the next one can run anywhere, even if a worker has died. Large elements stay on their workers if possible.
// The marks of a batch leave in order with its results, and a barrier ends a batch, so a snapshot sees the right state.
class RemoteAccumulateNode : public Operator<RemoteAccumulateNode, RemoteElement, RemoteElement>, public Cancellable {
 public:
  // KeyedTasks says which of the options apply.
  RemoteAccumulateNode(NodeContext context, PortPtr port, Stage stage, const TaskOptions& options,
                       std::optional<std::string> start, std::string (*state_signature)());
  ~RemoteAccumulateNode() override;

  void receive(RemoteElement element, Delivery& delivery);
  void mark_now(Mark mark, Delivery& delivery) override;
  void report(NodeReport& report) const override;
  void set_name(std::string name) override;
  void saves(SavedState& saved) override;

  // Sets the state for all later elements. It is thread-safe.
  void reset(std::string state);

 private:
  void cancel_work() override;
  void pump();
  bool collect();
  void collect_suspect();
  void suspect_batch();
  void run_batch();
  void finished(const Outcome& outcome, std::size_t count, bool elsewhere);
  void bring_batch();
  void finish_batch(std::exception_ptr error, AccumulateOutput output);
  void pass_on(RemoteElement element);

  const PortPtr port_;
  std::string (*const state_signature_)();
  std::shared_ptr<OrderedQueue> queue_;

  // Only the client's loop uses the following members.
  KeyedTasks tasks_;
  WorkerNamePtr last_worker_;
  std::optional<std::string> state_;
  std::optional<std::string> next_state_;  // A reset() that came after the present batch has set this state.
  std::vector<OrderedQueue::Item> batch_;
  std::deque<OrderedQueue::Item> suspects_;  // The batch of these elements has killed its workers, so each runs alone.
  OutageWatch outages_;
  client::TravelCost travel_;
  FilteredRows filtered_;
};

}  // namespace penstock::detail
