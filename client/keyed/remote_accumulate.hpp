// The node of accumulate() on a distributed stream, which runs the function on workers but keeps the running value, the
// *state*, in the client. For example, a running sum sends the state 10 with the elements 1 and 2, and gets back the
// results 11 and 13 and the new state 13. RemoteStream (client/streams/remote_stream.cpp) makes the node.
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
  // collect() fills batch_ for the next task, and returns false if nothing is ready. If a batch has killed its workers,
  // suspect_batch() moves it to suspects_, from where collect_suspect() takes one element for each task.
  bool collect();
  void collect_suspect();
  void suspect_batch();
  void run_batch();
  // Handles the outcome of a task with `count` calls. `elsewhere` says whether parts of its input were on workers.
  void finished(const Outcome& outcome, std::size_t count, bool elsewhere);
  // Fetches the elements of the batch that are stored on workers, and then runs the batch with them.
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
  // A reset() that came after the present batch has set this state.
  std::optional<std::string> next_state_;
  std::vector<OrderedQueue::Item> batch_;
  std::deque<OrderedQueue::Item> suspects_;  // The batch of these elements has killed its workers, so each runs alone.
  // These three members stop snapshots at an outage, measure the cost of sending states, and count filtered elements.
  OutageWatch outages_;
  client::TravelCost travel_;
  FilteredRows filtered_;
};

}  // namespace penstock::detail
