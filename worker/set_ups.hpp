// Calls the functions of Client::set_up() in an own process of that client. They run on the thread of the first task,
// as a TaskSetup. So their exceptions and crashes are an outage, and no task runs before all of them have returned.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "worker/binder.hpp"

namespace penstock::worker {

// Makes each call once, in order. After a failure, the next task begins with the call that has failed. Thread-safe.
class SetUps {
 public:
  // Takes a serialised v1::SetUps. They never change, so only the first call has an effect.
  void define(const std::string& serialised, const Binder& bind);
  // Makes the calls that are left, or waits for the thread that makes them. Returns the failure of the calling task.
  std::optional<Failure> run();

 private:
  struct Call {
    std::string name;  // "set_up(load_settings)"
    PlanFunction function;
    std::string input;
  };

  std::optional<Failure> make_next_call(std::size_t index);

  std::vector<Call> calls_;  // They do not change after is_defined_ is set.
  std::atomic<bool> is_defined_{false};
  std::atomic<std::size_t> made_{0};
  detail::Mutex calling_;
};

// Returns a binder whose plans run the set-ups first.
Binder after_set_ups(std::shared_ptr<SetUps> set_ups, Binder bind);

}  // namespace penstock::worker
