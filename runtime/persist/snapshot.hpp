// One snapshot, from its start until it is written.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "penstock/detail/mutex.hpp"
#include "runtime/persist/survey.hpp"
#include "runtime/state/node_changes.hpp"
#include "runtime/state/state_store.hpp"

namespace penstock::detail {

// Begins each entry of NodeChanges::recorded. The element follows, or the label of the watermark's edge.
struct RecordedHead {
  bool is_watermark = false;
  std::uint32_t inlet = 0;
  EventNanos time = kUntimed;
};

// Thread-safe. Each node changes only its own entry of `nodes`, and only until it has finished its parts.
class Snapshot final : public OpenSnapshot, public SnapshotContent, public std::enable_shared_from_this<Snapshot> {
 public:
  // Why it was not committed. Both are empty if it was.
  struct Result {
    std::string skipped;       // nothing is broken, and the next one may succeed
    std::exception_ptr error;  // to be reported
  };
  using Over = absl::AnyInvocable<void(const Result&)>;

  // `completed` is called when all parts are finished, on any thread.
  Snapshot(std::int64_t its_cut, std::size_t node_count, std::size_t parts, std::function<void()> completed);

  void tell_fate(std::function<void(Fate)> notice) override;
  bool is_last() const override { return is_at_end; }
  void add_part() override { ++open_parts_; }
  void finish_part() override;
  void spoil(const std::string& why) override;
  void fail(std::exception_ptr error);
  bool is_complete() const { return open_parts_ == 0; }
  Result result() const;

  // Calls the node's saves(). If that throws, the snapshot fails.
  void save_node(NodePlan& plan, std::size_t index, SharedByNodes* shared = nullptr);

  // Adds an element or a watermark that is in flight to the node.
  void record(NodePlan& plan, std::size_t index, const RecordedHead& head, void* element, const std::string& edge);

  // Calls `over` when the snapshot was committed or dropped, or at once if it is.
  void when_over(Over over);
  void set_over(bool are_later_ones_refused = false);

  const std::int64_t cut;
  const std::chrono::steady_clock::time_point began = std::chrono::steady_clock::now();

 private:
  std::atomic<std::size_t> open_parts_;
  const std::function<void()> completed_;
  mutable Mutex mutex_;
  Result result_ PENSTOCK_GUARDED_BY(mutex_);
  bool is_over_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::vector<std::function<void(Fate)>> notices_ PENSTOCK_GUARDED_BY(mutex_);
  std::vector<Over> waiting_ PENSTOCK_GUARDED_BY(mutex_);
};

// The error of a snapshot that fails in the node.
std::exception_ptr cannot_save(const NodePlan& plan, const std::exception_ptr& cause);

}  // namespace penstock::detail
