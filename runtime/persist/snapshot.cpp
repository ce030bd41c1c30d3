// Collects the state of all nodes for one barrier, and tells those who wait whether it was committed.
#include "runtime/persist/snapshot.hpp"

#include <utility>

#include "penstock/error.hpp"
#include "runtime/graph/errors/shortage.hpp"

namespace penstock::detail {
namespace {

// Notes why the number of shards could not change at this snapshot: the node still holds elements, or it has keys that
// belong to another shard. Throws Error for such keys if a reshard has already divided the state by key.
void note_obstacles(const SavesCall& call) {
  const NodeState& state = call.state;
  ReshardObstacle& obstacle = call.changes->obstacle;
  if (state.reshard_mode == ReshardMode::kNothing && call.has_values && obstacle.delay.empty())
    obstacle.delay = "holds elements";
  obstacle.has_stray_keys = state.placement && state.placement->is_wrong();
  if (!obstacle.has_stray_keys || !state.placement->was_divided || call.state.context.shard.count == 1) return;
  throw Error(
      "its state was divided among the shards by its keys, but the exchange before it has another key. So its results "
      "would be wrong. Give both the same key");
}

}  // namespace

std::exception_ptr cannot_save(const NodePlan& plan, const std::exception_ptr& cause) {
  const bool lacks_memory = cause_of(cause) == Cause::kNoMemory;
  if (lacks_memory) release_spare_memory();
  const std::string text = "cannot save " + plan.title() + ": " + text_of_cause(cause);
  return lacks_memory || is_outage(cause) ? std::make_exception_ptr(Unavailable(text))
                                          : std::make_exception_ptr(Error(text));
}

Snapshot::Snapshot(std::int64_t number, std::size_t node_count, std::size_t parts, std::function<void()> completed)
    : SnapshotContent{std::vector<NodeChanges>(node_count)},
      barrier(number),
      open_parts_(parts),
      completed_(std::move(completed)) {}

void Snapshot::finish_part() {
  if (--open_parts_ == 0) completed_();
}

void Snapshot::abort(const std::string& why) {
  const MutexLock lock(mutex_);
  if (result_.skipped.empty()) result_.skipped = why;
}

void Snapshot::fail(std::exception_ptr error) {
  const MutexLock lock(mutex_);
  if (!result_.error) result_.error = std::move(error);
}

Snapshot::Result Snapshot::result() const {
  const MutexLock lock(mutex_);
  return result_;
}

void Snapshot::save_node(NodePlan& plan, std::size_t index, SharedByNodes* shared) {
  SavesCall call{.mode = SavesCall::Mode::kSave,
                 .state = plan.state,
                 .changes = &nodes[index],
                 .out = &nodes[index].state,
                 .snapshot = shared_from_this(),
                 .barrier = barrier,
                 .shared = shared};
  SavedState saved(call);
  try {
    plan.node->saves(saved);
    note_obstacles(call);
    // Shards compare their samples of keys, to find a key that is in two of them. A node without a key that works only
    // in shard 0 gives no sample. A step of the clock changes its saved time, which would look like an element in a
    // shard that gets none.
    if (plan.state.key_sample && !(plan.state.key_sample->has_no_key && plan.state.context.is_only_in_first_shard))
      nodes[index].key_sample = *plan.state.key_sample;
    // This call of saves() must have reached all types that its first call has declared.
    for (std::size_t i = call.next_slot; i < plan.state.slots.size(); ++i) {
      if (!plan.state.slots[i].is_setting) throw Error("its saves() must make the same calls each time");
    }
  } catch (...) {
    fail(cannot_save(plan, std::current_exception()));
  }
}

void Snapshot::record(NodePlan& plan, std::size_t index, const RecordedHead& head, void* element,
                      const std::string& edge) {
  constexpr std::size_t kMostRecordedBytes = std::size_t{256} << 20;
  StateBytes& out = nodes[index].recorded;
  // The first snapshot of a run has the barrier 0. It has no limit, because it only saves the loaded elements again.
  if (out.bytes.size() > kMostRecordedBytes && barrier > 0)
    return abort("more than 256 MiB were in flight to " + plan.title() + ". Make the queues before it smaller");
  SavesCall call{.mode = SavesCall::Mode::kSave,
                 .state = plan.recorded,
                 .changes = &nodes[index],
                 .out = &out,
                 .snapshot = shared_from_this()};
  try {
    encode(head, out.bytes);
    if (head.is_watermark) {
      encode(edge, out.bytes);
    } else {
      SavedState(call).value(head.inlet, element);
    }
  } catch (...) {
    fail(cannot_save(plan, std::current_exception()));
  }
}

void Snapshot::when_over(Over over) {
  {
    const MutexLock lock(mutex_);
    if (!is_over_) return waiting_.push_back(std::move(over));
  }
  over(result());
}

void Snapshot::add_notice(std::function<void(SnapshotResult)> notice) {
  const MutexLock lock(mutex_);
  notices_.push_back(std::move(notice));
}

void Snapshot::set_over(bool are_later_ones_refused) {
  // The nodes get their notices before the callers of when_over() continue. All callbacks run without the lock.
  UniqueLock notices_lock(mutex_);
  const auto notices = std::exchange(notices_, {});
  const bool is_durable = !result_.error && result_.skipped.empty();
  notices_lock.unlock();
  for (const auto& notice : notices)
    notice(is_durable               ? SnapshotResult::kDurable
           : are_later_ones_refused ? SnapshotResult::kRefused
                                    : SnapshotResult::kDropped);
  std::vector<Over> waiting;
  {
    const MutexLock lock(mutex_);
    is_over_ = true;
    waiting.swap(waiting_);
  }
  for (Over& over : waiting) std::exchange(over, nullptr)(result());
}

}  // namespace penstock::detail
