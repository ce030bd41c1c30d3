// Lets the holders of certificates into the dashboard, and Prometheus into /metrics.
#pragma once

#include <string>

#include "scheduler/access/keeper.hpp"
#include "scheduler/dashboard/login.hpp"

namespace penstock::scheduler {

// Returns the ticket for a login link. It is a bearer token as well.
std::string link_ticket(const AccessKeeper& keeper, const proto_access::Holder& holder);

// The keeper must outlive the result.
Login dashboard_login(const AccessKeeper& keeper, std::string cookie_name);

}  // namespace penstock::scheduler
