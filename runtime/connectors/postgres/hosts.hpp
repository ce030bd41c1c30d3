// The hosts of a connection. libpq moves on from a silent host only in its blocking calls, which cannot be cancelled.
#pragma once

#include <libpq-fe.h>

#include <chrono>
#include <string>
#include <vector>

namespace penstock::postgres {

// The options host, hostaddr and port of libpq.
struct Host {
  bool operator==(const Host&) const = default;

  std::string name;
  std::string address;
  std::string port;
};

// The host that libpq tries, or has reached.
Host current_host(PGconn* link);
// The hosts that libpq would try after the current one, beginning with the further addresses of its name.
std::vector<Host> further_hosts(PGconn* link);
// Joins each option with commas.
Host as_lists(const std::vector<Host>& hosts);

// The time for each host, from the connection string, the service file or the environment. 0 means unlimited.
std::chrono::seconds connect_timeout(PGconn* link);

}  // namespace penstock::postgres
