// The gRPC service of the scheduler. Creates a Peer for each session, and passes other calls to the driver.
#pragma once

#include <functional>

#include "proto/link/guarded_server.hpp"
#include "scheduler/driver.hpp"

namespace penstock::scheduler {

using LogIn = std::function<v1::Login(const proto_access::Holder& holder)>;

// Returns the methods of the service Cluster, with the roles that may call them. The driver must outlive all calls.
proto_service::Methods methods_of(Driver& driver, LogIn log_in);

}  // namespace penstock::scheduler
