// Calls the functions of Client::set_up() in a process of that client, and the calls of run_on_all() that the process has
// missed. They run on the thread of the next task, as a TaskSetup. So their exceptions and crashes are an outage, and no
// task begins before all of them have returned.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "penstock/detail/mutex.hpp"
#include "worker/binder.hpp"

namespace penstock::worker {

// Makes each call once, in order. After a failure, the next task begins with the call that has failed. Thread-safe.
class SetUps {
 public:
  // Only an own process gets a definition.
  explicit SetUps(bool awaits_definition) : is_defined_(!awaits_definition) {}

  // Takes a serialised v1::SetUps. They never change, so only the first call has an effect.
  void define(const std::string& serialised, const Binder& bind);
  // Appends the calls of a v1::RepeatedCall, unless this process has had its number.
  void repeat(std::uint32_t number, const std::string& serialised, const Binder& bind);
  // Makes the calls that are left, or waits for the thread that makes them. Returns the failure of the calling task.
  std::optional<Failure> run();
  // Returns whether run() has nothing to do.
  bool are_made() const { return is_defined_ && made_ >= count_; }

 private:
  struct Call {
    std::string name;  // "set_up(load_settings)"
    PlanFunction function;
    std::string input;
  };

  bool append(const std::string& serialised, const Binder& bind);
  const Call& call_at(std::size_t index);
  std::optional<Failure> make_next_call(std::size_t index);

  detail::Mutex mutex_;
  std::deque<Call> calls_ PENSTOCK_GUARDED_BY(mutex_);  // A call never changes or moves.
  std::atomic<std::size_t> count_{0};                   // of `calls_`
  std::atomic<std::uint32_t> next_number_{0};
  std::atomic<bool> is_defined_;
  std::atomic<std::size_t> made_{0};
  detail::Mutex calling_;
};

// Returns a binder whose plans run the set-ups first.
Binder after_set_ups(std::shared_ptr<SetUps> set_ups, Binder bind);

}  // namespace penstock::worker
