// A connection string may name several hosts, as in "host=a,b". This file lists them, so that Connection can move on
// from a silent host to the next one. libpq does that only in its blocking calls, which Connection avoids because they
// cannot be cancelled.
#pragma once

#include <libpq-fe.h>

#include <chrono>
#include <string>
#include <vector>

namespace penstock::postgres {

// Holds the options host, hostaddr and port of libpq.
struct Host {
  bool operator==(const Host&) const = default;

  std::string name;
  std::string address;
  std::string port;
};

// Returns the host that libpq is trying, or has reached.
Host current_host(PGconn* link);
// Returns the hosts that libpq would try after the current one, beginning with the further addresses of its name.
std::vector<Host> further_hosts(PGconn* link);
// Joins each option of the hosts with commas, which is how libpq takes several hosts.
Host as_lists(const std::vector<Host>& hosts);

// Returns the time limit for each host, from the connection string, the service file or the environment. 0 means
// unlimited.
std::chrono::seconds connect_timeout(PGconn* link);

}  // namespace penstock::postgres
