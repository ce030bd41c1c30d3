// The plans of single function calls. Calls of the same function with the same options share a plan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/functional/function_ref.h"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/task_port.hpp"

namespace penstock::client {

// A function whose captures or options differ from call to call has many plans. They exist as long as their tasks, or
// while they are among the last ones used, because a plan learns how long its tasks run. Thread-safe.
class CallPlans {
 public:
  struct Call {
    const detail::TaskEntry* entry;  // null for tasks that are known by name
    std::string_view constants;
    const TaskOptions& options;
    bool is_brief = false;                   // it is never among the last ones used
    std::uint64_t account = 0;               // as in TaskContext; find() sets it
    const detail::Plan* outdated = nullptr;  // this plan must be replaced
  };
  using Make = absl::FunctionRef<detail::PlanPtr(const TaskOptions&)>;

  // Calls make() if there is no such plan. Tasks that a task submits have a higher priority than that task. Otherwise
  // more and more tasks would wait for others.
  detail::PlanPtr find(const Call& call, Make make);
  // Later calls get new plans.
  void clear();

 private:
  struct Key {
    const detail::TaskEntry* entry;
    std::string constants;
    TaskOptions options;
    std::uint64_t account;
  };
  struct Order {
    using is_transparent = void;
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      const auto view = [](const auto& call) {
        return std::tuple<const detail::TaskEntry*, std::string_view, const TaskOptions&, std::uint64_t>(
            call.entry, call.constants, call.options, call.account);
      };
      return view(a) < view(b);
    }
  };
  struct Known;
  using Plans = std::map<Key, Known, Order>;
  struct Known {
    std::weak_ptr<const detail::Plan> plan;
    detail::PlanPtr recent = nullptr;  // if it is among the last ones used
    std::list<Plans::iterator>::iterator place = {};
    std::uint64_t libraries = 0;  // their generation when the plan was made
  };

  detail::PlanPtr find_exactly(const Call& call, Make make);

  detail::Mutex mutex_;
  Plans plans_ PENSTOCK_GUARDED_BY(mutex_);
  std::size_t sweep_at_ PENSTOCK_GUARDED_BY(mutex_) = 1024;
  std::list<Plans::iterator> recent_ PENSTOCK_GUARDED_BY(mutex_);  // the one that was used last comes last
};

}  // namespace penstock::client
