// A client or worker is away from the break of its connection until it resumes its session, or the session ends.
#pragma once

#include <optional>

#include "scheduler/core/deadlines.hpp"
#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

struct Absence {
  TimePoint since;
  bool was_silent = false;
  // Most peers that live return at once. After that moment, the cluster goes on as if the peer had died, but can take it back.
  std::optional<TimePoint> presumed_dead = {};
  Deadlines::Key deadline = {};  // of that moment, and then of the end of the session
};

}  // namespace penstock::scheduler
