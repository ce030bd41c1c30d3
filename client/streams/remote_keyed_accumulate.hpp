// keyed_accumulate() of distributed streams.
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
#include "client/streams/accumulate_tasks.hpp"
#include "client/streams/keyed_run.hpp"
#include "client/streams/ordered_queue.hpp"
#include "client/streams/outages.hpp"
#include "client/streams/remote_rows.hpp"
#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/graph/early_end.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/nodes/encoded_states.hpp"
#include "penstock/detail/nodes/state_access.hpp"
#include "penstock/detail/state/saved_table.hpp"
#include "penstock/detail/tasks/keyed_batch.hpp"
#include "runtime/state/node_changes.hpp"

namespace penstock::detail {

// Gets the output of key_stage(). It passes each run on as soon as its keys are known, with a cell for the results. So the
// order is kept, and marks do not wait for its tasks.
//
// A key is in at most one task at a time, with its state. Quick keys share tasks. A key stays on its worker, so that the
// function finds its caches there, until that worker is busy while another is idle.
class RemoteKeyedAccumulateNode : public Operator<RemoteKeyedAccumulateNode, RemoteElement, RemoteElement>,
                                  public Cancellable,
                                  public EncodedStates,
                                  public StateAccess {
 public:
  struct Signatures {
    std::string (*key)();
    std::string (*state)();
    KeyHash key_hash;
  };

  // See accumulate_plan() for the options.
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
  // A snapshot that gets the state when so many more elements are finished.
  struct Owed {
    std::size_t elements;
    DeferredBytes state;
  };
  struct Key {
    std::string state;
    const std::string* bytes = nullptr;
    WorkerNamePtr worker = {};  // that ran its last task; null before the first
    std::uint64_t last_use = 0;
    Duration pace = client::KeyBatching::kUnknown;
    KeyedRun::Element* first = nullptr;  // of the unfinished elements
    KeyedRun::Element* last = nullptr;
    std::size_t unfinished = 0;
    std::size_t suspects = 0;  // so many of the first elements run alone
    std::list<Owed> owed = {};
    bool is_readable = false;  // it is not before its first result
  };
  using Row = SavedTable<Key>::Row;
  struct Hash : std::hash<std::string_view> {
    using is_transparent = void;
  };

  // The first elements of a key.
  struct Share {
    Row* row;
    std::size_t elements;
  };
  struct Task {
    std::vector<Share> shares;
    CellPtr cell;
  };
  // A task that may get more keys.
  struct OpenTask {
    std::vector<Share> shares;
    std::string input;
    client::KeyBatching::Load load;
    std::size_t bytes = 0;  // of elements and expected results
    WorkerNamePtr worker;
  };

  void cancel_work() override;
  void pump();
  bool take(OrderedQueue::Item& item);
  void pass_run(OrderedQueue::Item& item);
  void pass_on(Ticket ticket, CellPtr cell, std::size_t elements);
  Row* use(std::string_view key);
  Row& add_key(std::string key, std::string state);
  void note_use(Row& row);

  void submit_ready();
  void add_ready(Row& row, OpenTask& task, std::size_t threads);
  void submit(OpenTask& task);

  void finished(const Task& task);
  std::exception_ptr check(const Task& task) const;
  void failed(const Task& task, const std::exception_ptr& error);
  void read_share(const Share& share, KeyedBatchReader& in);
  void end_element(Key& key);
  void end_share(const Share& share);
  WorkerNamePtr shared(std::string_view name);

  void look_later();
  void look();

  const PortPtr port_;
  const std::shared_ptr<ScatterGate> gate_;
  const std::string start_;
  const std::size_t max_keys_;
  const Signatures signatures_;
  std::shared_ptr<OrderedQueue> queue_;

  // On the client's loop only, except for the readers of keys_.
  PlanPtr plan_;
  SavedTable<Key> rows_;
  std::unordered_map<std::string, Row, Hash, std::equal_to<>> keys_;
  std::set<std::pair<std::uint64_t, Row*>> by_use_;  // only with max_keys: all keys, by their last use
  std::optional<OrderedQueue::Item> stalled_;        // its first element evicts a key that is still busy
  std::uint64_t uses_ = 0;
  std::size_t busy_keys_ = 0;  // that have unfinished elements
  std::vector<Row*> ready_;    // those of them that are in no task
  std::list<Task> tasks_;
  std::list<KeyedRun> runs_;
  client::KeyBatching batching_;
  OutageWatch outages_;
  FilteredRows filtered_;
  client::TravelCost travel_;
  std::unordered_map<std::string, WorkerNamePtr, Hash, std::equal_to<>> workers_;  // lets keys share the strings
  bool is_submit_posted_ = false;
  bool is_looking_ = false;

  // Of the run that take() divides.
  std::vector<std::string_view> values_;
  std::vector<Row*> rows_of_values_;  // null for a dropped element
};

}  // namespace penstock::detail
