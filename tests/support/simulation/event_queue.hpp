// Virtual time. Events happen in the order of their times, and events with equal times in the order in which they were
// added.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>

#include "scheduler/core/types.hpp"

namespace penstock::simulation {

using scheduler::Duration;
using scheduler::TimePoint;

// The life of one process. Its events are dropped when it dies, and wait while it is frozen.
struct Life {
  bool alive = true;
  TimePoint frozen_until{};
};
using LifePtr = std::shared_ptr<Life>;

class EventQueue {
 public:
  using Callback = std::function<void()>;

  TimePoint now() const { return now_; }
  std::size_t size() const { return events_.size(); }

  // With a null life, the event always happens.
  void after(Duration delay, LifePtr life, Callback callback);

  // Handles the next event. Returns false if there is none.
  bool run_next();

 private:
  struct Event {
    LifePtr life;
    Callback callback;
  };

  TimePoint now_{};
  std::multimap<Duration::rep, Event> events_;  // by time; plain numbers are compared faster in debug builds
};

}  // namespace penstock::simulation
