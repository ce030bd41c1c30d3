// Keeps the calls of run_on_all() that return nothing, so that a process which starts later repeats them. Such a call
// exists only for its effect, which is often a setting of the process.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/tenant.hpp"
#include "cluster.pb.h"
#include "penstock/detail/cell.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::client {

// Appends the call to the message.
void encode(const SetUp& call, v1::SetUps& to);

// The tasks of one call. run_on_all() holds it until it has added all of them. Thread-safe.
class RepeatedCall {
 public:
  RepeatedCall();
  // Call it before add_task(). The end of this client then ignores the tasks that were lost with their process, if the
  // call has succeeded elsewhere, because the next process repeats it.
  void excuse_losses_of(std::weak_ptr<detail::TaskPort> port) { port_ = std::move(port); }
  void add_task(detail::CellPtr task);
  bool has_succeeded() const;  // in any process
  bool has_ended() const;      // in all processes

 private:
  class Losses;

  const std::shared_ptr<Losses> losses_;  // The tasks keep it, because they may end after the call is decided.
  std::weak_ptr<detail::TaskPort> port_;
  mutable detail::Mutex mutex_;
  std::vector<detail::CellPtr> tasks_ PENSTOCK_GUARDED_BY(mutex_);
};

// The calls of one tenant. A call is repeated only if one of its tasks has succeeded, because it would otherwise fail
// all tasks of the later process. Not thread-safe.
class RepeatedCalls {
 public:
  // `processes` get the call as a task. Returns null beyond the limits. Later processes then refuse all tasks.
  std::shared_ptr<RepeatedCall> add(SetUp call, std::vector<std::string> processes);
  // Returns the calls that have not failed, in order.
  std::vector<std::shared_ptr<const SetUp>> not_failed() const;
  bool is_complete() const { return is_complete_; }

  void begin_session() { announced_ = decided_ = 0; }
  // Adds the calls that the session does not know, and the new decisions.
  void add_news_to(v1::ClientBatch& batch, const std::string& tenant);

 private:
  struct Entry {
    std::shared_ptr<const SetUp> call;    // It is null for the entry that marks the limit.
    std::vector<std::string> processes;   // until they are announced
    std::shared_ptr<RepeatedCall> tasks;  // until the call is decided
    bool has_succeeded = false;
  };

  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
  bool is_complete_ = true;
  std::size_t announced_ = 0;  // in this session
  std::size_t decided_ = 0;    // the same
};

}  // namespace penstock::client
