// Dashboard: shows in a browser what a local stream does, which node is busiest, and what fails.
//
// It is for programs without a cluster. The scheduler of a cluster shows the distributed streams of all its clients on
// the same pages, without this class.
//
// Only the user who runs the program can open it without a login. Others need a link from `penstock dashboard`. If
// PENSTOCK_TOKEN is set, Prometheus can send it as a bearer token.
//
// For probes, GET /health always succeeds. GET /ready gets 503 until persist() has loaded the state, or has checked it as a standby.
//
// Parameters:
// - stream: any handle to the graph. The dashboard shows all nodes of the graph, and keeps the graph alive.
// - address: the numeric address to listen on. Default: 127.0.0.1, for browsers on this machine only.
// - port: default 8787, or the next free port. 0 chooses any free port.
// - allowed_hosts: host names of the dashboard besides those of this machine, such as that of a reverse proxy. "*" allows
//   all. Default: none if the address is loopback, and otherwise all.
// - show_elements: each node shows its last elements and its most frequent keys, to all who can open the page. Default: false.
//
// Errors: the constructor throws Error if it cannot listen on this address and port, or if a host name is invalid.
//
// Thread safety: any thread can create and destroy a dashboard, which has threads of its own. It measures the nodes until
// the graph is destroyed. This costs each node some nanoseconds per element.
//
// Example:
//
//   penstock::Stream<Order> orders;
//   orders.map(check).named("check").sink(store).named("store");
//   penstock::Dashboard dashboard(orders);
//   std::cerr << "dashboard: " << dashboard.url() << '\n';
//
// Link penstock::dashboard, from find_package(penstock COMPONENTS dashboard).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/stream.hpp"

namespace penstock {

struct DashboardOptions {
  std::string address = "127.0.0.1";
  std::optional<std::uint16_t> port = {};  // unset: 8787, or the next one that is free
  std::vector<std::string> allowed_hosts = {};
  bool show_elements = false;
};

class Dashboard {
 public:
  explicit Dashboard(const NodeHandle& stream, DashboardOptions options = {});
  ~Dashboard();
  Dashboard(const Dashboard&) = delete;
  Dashboard& operator=(const Dashboard&) = delete;

  // Returns the address of the page, such as http://127.0.0.1:8787/.
  std::string url() const;

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace penstock
