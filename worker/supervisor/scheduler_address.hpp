// Finds the address at which a worker on another machine reaches the scheduler.
//
// A launcher does not know where its engine will place a worker. So it offers all addresses of the scheduler's machine,
// and the worker takes the first one to which it has a route.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace penstock::worker {

// Returns `scheduler` (host:port), unless that is a loopback address. Then it returns the other addresses of this machine
// at which the scheduler answers, separated by commas, the one of the default route first. Fails if there is none.
absl::StatusOr<std::string> addresses_for_other_machines(const std::string& scheduler);

// Returns the first of these addresses that answers. Can block for several seconds, but not if there is only one.
absl::StatusOr<std::string> choose_address(const std::string& addresses);

}  // namespace penstock::worker
