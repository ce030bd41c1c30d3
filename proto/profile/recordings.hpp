// Records profiles, which show in which functions a stream spends its time. When a user asks for one, the scheduler
// orders a *recording* from the stream's client and from its workers. Each of them calls Recordings::start(), and later
// sends the resulting Part to the scheduler.
//
// All recordings of a process share one sampling thread, which exists only while they last.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "penstock/detail/mutex.hpp"
#include "proto/profile/part.hpp"

namespace penstock::detail {
class Graph;
}

namespace penstock::proto_profile {

// Says which work of this process belongs to the stream that is profiled. In a worker, these are the tasks with certain
// plans. In the client, these are certain nodes. A node is identified by the address of its *meter*, the object that
// counts its elements for the dashboard.
struct Subject {
  const void* worker = nullptr;   // identifies the worker, as in TaskWork (thread_work.hpp); null for the client
  std::set<std::uint64_t> plans;  // the stream's plans on that worker
  std::set<const void*> meters;   // the meters of the stream's nodes in the client
  // Whether CPU time outside of all nodes and tasks counts, such as that of sources, or of threads that tasks start.
  bool has_other_threads = true;

  // Returns the subject that consists of the nodes of this graph.
  static Subject of(detail::Graph& graph);
};

struct Recording;

// The recordings of one client or worker, by their ids. Each stays until its part was taken, or until cancel(). The
// class is thread-safe, and no function waits for a recording.
class Recordings {
 public:
  ~Recordings() { cancel(); }

  // Begins a recording. If one with this id exists already, the call only adds `subject.plans` to its subject.
  void start(std::uint64_t id, std::chrono::milliseconds duration, const Subject& subject);
  // Returns each part once, by its id.
  std::map<std::uint64_t, Part> take_finished();
  void cancel();

  // Adds the finished parts to a ClientBatch or a WorkerBatch.
  template <class Batch>
  void add_to(Batch& batch) {
    if (!has_any_.load(std::memory_order_relaxed)) return;
    for (const auto& [id, part] : take_finished()) {
      auto& message = *batch.add_profiles();
      message.set_id(id);
      message.set_problem(part.problem);
      for (const Part::Stack& stack : part.stacks) {
        auto& added = *message.add_stacks();
        added.set_frames(stack.frames);
        added.set_line(stack.line);
        added.set_samples(stack.samples);
      }
    }
  }

 private:
  detail::Mutex mutex_;
  std::map<std::uint64_t, std::shared_ptr<Recording>> all_ PENSTOCK_GUARDED_BY(mutex_);
  std::atomic<bool> has_any_{false};
};

}  // namespace penstock::proto_profile
