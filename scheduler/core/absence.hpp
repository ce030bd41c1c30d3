// A client or worker is away from the break of its connection until it resumes its session, or the session ends.
#pragma once

#include <optional>

#include "scheduler/core/deadlines.hpp"
#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// Describes a peer that is away. A peer has an Absence only during that time, and exactly one deadline is pending for
// it.
struct Absence {
  TimePoint since;
  bool was_silent = false;
  // Most peers that are alive return at once. Otherwise the core presumes them dead at this time. The cluster then goes
  // on as if the peer had died, but can undo that.
  std::optional<TimePoint> presumed_dead = {};
  Deadlines::Key deadline = {};  // This deadline first presumes the peer dead, and then ends its session.
};

}  // namespace penstock::scheduler
