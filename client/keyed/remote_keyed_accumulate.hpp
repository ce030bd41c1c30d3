// The node of keyed_accumulate() on a distributed stream, which keeps a running value, the *state*, for each key. The
// states stay in the client. A task takes the states of some keys and their next elements to a worker, and returns the
// results and the new states. So different keys run in parallel, while the elements of one key keep their order.
// RemoteStream (client/streams/remote_stream.cpp) makes the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/core/key_batching.hpp"
#include "client/core/travel_cost.hpp"
#include "client/keyed/keyed_run.hpp"
#include "client/keyed/keyed_tasks.hpp"
#include "client/streams/ordered_queue.hpp"
#include "client/streams/outages.hpp"
#include "client/streams/remote_rows.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/nodes/encoded_states.hpp"
#include "penstock/detail/nodes/state_access.hpp"
#include "penstock/detail/state/keyed_state.hpp"
#include "penstock/detail/tasks/keyed_batch.hpp"
#include "runtime/state/snapshot_access.hpp"

namespace penstock::detail {

// Keeps an encoded state for each key, and lets workers accumulate the keys at the same time. Its input is the output
// of key_stage(), in which a worker has paired each element with its key. The node passes each run on as soon as its
// keys are known, with a cell for the results. So the order is kept, and marks do not wait for its tasks.
//
// A key with unfinished elements is *busy*. It is either in ready_ or in exactly one task, and it is never evicted.
// Quick keys share tasks. A key prefers the worker of its last task, so that the function finds its caches there.
class RemoteKeyedAccumulateNode : public Operator<RemoteKeyedAccumulateNode, RemoteElement, RemoteElement>,
                                  public Cancellable,
                                  public EncodedStates,
                                  public StateAccess {
 public:
  // These functions describe the types of the key and the state, which the node sees only as bytes.
  struct Signatures {
    std::string (*key)();
    std::string (*state)();
    KeyHash key_hash;
  };

  // KeyedTasks says which of the options apply.
  RemoteKeyedAccumulateNode(const NodeContext& context, PortPtr port, std::shared_ptr<ScatterGate> gate, Stage stage,
                            const TaskOptions& options, std::string start, std::size_t max_keys, Signatures signatures);
  ~RemoteKeyedAccumulateNode() override;

  void receive(RemoteElement element, Delivery& delivery);
  void mark_now(Mark mark, Delivery& delivery) override;
  void report(NodeReport& report) const override;
  void set_name(std::string name) override;
  void saves(SavedState& saved) override;

  bool has_types(const std::string& key, const std::string& state) const override;
  const std::string* state_of(const std::string& key) const override;
  void each_state(absl::FunctionRef<void(const std::string&, const std::string&)> visit) const override;

 private:
  // A state that the node owes to a snapshot, because the key was busy when the barrier passed. The snapshot gets
  // `state` when `elements` more elements of the key are finished.
  struct Owed {
    std::size_t elements;
    DeferredBytes state;
  };
  // A key has its state, and a list of its unfinished elements from `first` to `last`.
  struct Key {
    std::string state;
    WorkerNamePtr worker = {};  // This worker has run the key's last task. A new key has none.
    std::uint64_t last_use = 0;
    // This is the run time for each element in the key's last task.
    Duration pace = client::KeyBatching::kUnknown;
    KeyedRun::Element* first = nullptr;
    KeyedRun::Element* last = nullptr;
    std::size_t unfinished = 0;
    std::size_t suspects = 0;  // So many of the first elements run alone, because their task has killed its workers.
    std::list<Owed> owed = {};
    bool is_readable = false;  // The application sees no state before the key's first result.
  };
  using Row = KeyedRow<std::string, Key>;
  // Unlike a KeyMap, this map finds a key by a view of its bytes, so an element needs no copy of its key.
  using RowsByBytes = std::unordered_map<std::string, Row, KeyBytesHash, std::equal_to<>>;

  // A share is the part of a task that belongs to one key. It consists of the key's first unfinished elements.
  struct Share {
    Row* row;
    std::size_t elements;
  };
  using Shares = std::vector<Share>;
  // An open task is not submitted yet, and may get more keys.
  struct OpenTask {
    Shares shares;
    std::string input;
    client::TaskLoad load;
    WorkerNamePtr worker;
  };

  void cancel_work() override;
  void pump();
  bool take(OrderedQueue::Item& item);
  void pass_run(OrderedQueue::Item& item);
  void pass_on(Ticket ticket, CellPtr cell, std::size_t elements);
  Row* use(std::string_view key);
  void note_use(Row& row);

  void submit_ready();
  void add_ready(Row& row, OpenTask& task, std::size_t threads);
  void submit(OpenTask& task);

  void finished(const Shares& shares, const Outcome& outcome);
  std::exception_ptr check(const Shares& shares, const Outcome& outcome) const;
  void failed(const Shares& shares, const std::exception_ptr& error);
  void read_share(const Share& share, KeyedBatchReader& in);
  void end_element(Key& key);
  void end_share(const Share& share);

  // look() finds runs whose finished results wait for a slow key, and lets these results leave. look_later() sets a
  // timer for it.
  void look_later();
  void look();

  const PortPtr port_;
  const std::shared_ptr<ScatterGate> gate_;
  const std::string start_;
  const std::size_t max_keys_;
  const Signatures signatures_;
  std::shared_ptr<OrderedQueue> queue_;

  // Only the client's loop uses the following members, except that other threads read keys_ through StateAccess.
  KeyedTasks tasks_;
  KeyedState<std::string, Key, Row, RowsByBytes> keys_;
  std::set<std::pair<std::uint64_t, Row*>> by_use_;  // With max_keys, this orders all keys by their last use.
  std::optional<OrderedQueue::Item> stalled_;        // Its first element waits to evict a key that is still busy.
  // This counts all elements, and serves as the clock for Key::last_use.
  std::uint64_t uses_ = 0;
  std::size_t busy_keys_ = 0;  // So many keys have unfinished elements.
  std::vector<Row*> ready_;    // These keys have unfinished elements, and are in no task.
  std::list<KeyedRun> runs_;
  OutageWatch outages_;
  FilteredRows filtered_;
  client::TravelCost travel_;
  // The first flag says that the loop will call submit_ready(), and the second that a timer will call look().
  bool is_submit_posted_ = false;
  bool is_looking_ = false;

  // take() collects the elements of the next KeyedRun in these two vectors.
  std::vector<std::string_view> values_;
  std::vector<Row*> rows_of_values_;  // An element that a filter has dropped has no row.
};

}  // namespace penstock::detail
