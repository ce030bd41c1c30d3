// The scheduler keeps the results of a client's futures for a short time, because they fill the gaps in the inputs of other tasks
// (dependencies.cpp). A result stays while a task needs it, while its client has pinned it, and until the client has
// acknowledged its outcome. Before that, a task that needs it may still be in flight.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <unordered_map>
#include <vector>

#include "absl/strings/cord.h"
#include "scheduler/core/intrusive_list.hpp"
#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

struct KnownResult;
struct Task;

// One gap in the input of a task.
struct Dependency {
  Hook<Dependency> hook;  // It is in KnownResult::waiting until the result is ready.
  Task* task = nullptr;
  std::uint64_t at = 0;
  KnownResult* result = nullptr;    // This is null if the client has named a stored value.
  StoredValuePtr stored = nullptr;  // This is set if the value is known to be a stored one.
};
using DependencyList = IntrusiveList<Dependency, &Dependency::hook>;

// A result that the scheduler has, or that tasks wait for.
struct KnownResult {
  std::uint64_t key = 0;
  std::size_t references = 0;
  bool is_ready = false;
  bool is_pinned = false;
  // Its client limits such values, like the inputs of tasks. So they take no room from results.
  bool is_uploaded = false;
  absl::Cord value = {};
  StoredValuePtr stored = nullptr;  // This stands for `value` if it is set.
  DependencyList waiting = {};

  // While a worker computes the result and will pin it, this is the task. Its followers wait for it on that worker.
  Task* producer = nullptr;
  std::size_t followers = 0;
  std::uint64_t key_on_workers = 0;
  std::vector<WorkerId> holders = {};  // These workers have pinned the value.
};

// The state that the tables of all clients share.
struct ResultTotals {
  struct Copy {
    WorkerId worker;
    std::uint64_t key;
    std::size_t bytes;
  };
  std::size_t bytes = 0;
  std::vector<Copy> needless;  // Workers still have these results, which the tables have forgotten.
};

// The results of one client, by their keys. Most programs have no dependent tasks, so the table takes an outcome apart only when
// a key is asked for. References to results stay valid until their last release().
class ResultTable {
 public:
  // The results of one task or batch.
  struct Outcome {
    std::vector<std::uint64_t> keys;
    absl::Cord value;
    bool is_batch = false;
    StoredValuePtr stored = nullptr;
  };

  explicit ResultTable(ResultTotals& totals) : totals_(totals) {}

  // Keeps the outcome and returns its receipt. Appends the results for which tasks have waited to `awaited`.
  std::uint64_t add(Outcome outcome, std::vector<KnownResult*>& awaited);
  void acknowledge(std::uint64_t receipt);

  // Returns the result with one more reference. An unknown one is not ready.
  KnownResult& acquire(std::uint64_t key);
  void release(KnownResult& result);
  // Returns null unless tasks need the result, or have needed others lately.
  const KnownResult* find(std::uint64_t key) const {
    const auto found = by_key_.empty() ? by_key_.end() : by_key_.find(key);
    return found != by_key_.end() ? &found->second : nullptr;
  }

  // These return false if the client has broken a rule: the key is unknown or in use, or too many bytes are pinned.
  bool pin(std::uint64_t key);
  bool upload(std::uint64_t key, absl::Cord value);
  void unpin(std::uint64_t key);

  // Forgets everything. No task may have a reference any more.
  void clear();
  std::size_t bytes() const { return bytes_; }

 private:
  void index(std::vector<KnownResult*>* awaited);
  KnownResult& reference_to(std::uint64_t key);
  void fill(KnownResult& result, absl::Cord value);
  void charge(std::size_t bytes);
  void refund(std::size_t bytes);

  ResultTotals& totals_;
  std::unordered_map<std::uint64_t, KnownResult> by_key_;
  // These are not acknowledged. The first `indexed_` have no value any more, but a reference for each of their keys.
  std::deque<Outcome> outcomes_;
  std::size_t indexed_ = 0;
  std::uint64_t last_receipt_ = 0;
  std::size_t bytes_ = 0;
  std::size_t pinned_bytes_ = 0;
};

}  // namespace penstock::scheduler
