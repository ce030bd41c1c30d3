// The gRPC service of the scheduler. Creates a Peer for each session, and passes other calls to the driver.
#pragma once

#include "proto/link/guarded_server.hpp"
#include "scheduler/driver.hpp"

namespace penstock::scheduler {

// Returns the methods of the service Cluster. The driver must outlive all calls.
proto_service::Methods methods_of(Driver& driver);

}  // namespace penstock::scheduler
