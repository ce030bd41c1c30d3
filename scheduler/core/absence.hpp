// A broken connection does not end the session of a client or worker (a peer), because the peer may reconnect and
// continue its work. Until it does, or until the session times out, the peer is away. The scheduler's Core keeps this
// record for that time, and absences.cpp has the rules.
#pragma once

#include <optional>

#include "scheduler/core/deadlines.hpp"
#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// Describes a peer that is away. A peer has an Absence only during that time, and exactly one deadline is pending for
// it.
struct Absence {
  TimePoint since;
  // This is true if the peer has sent nothing for too long, and false if its connection has ended.
  bool was_silent = false;
  // Most peers that are alive return at once. Otherwise the core presumes them dead at this time. The cluster then goes
  // on as if the peer had died, but can undo that.
  std::optional<TimePoint> presumed_dead = {};
  Deadlines::Key deadline = {};  // This deadline first presumes the peer dead, and then ends its session.
};

}  // namespace penstock::scheduler
