#include "scheduler/server.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <thread>

#include "absl/status/status.h"
#include "proto/link/channel.hpp"
#include "proto/link/guarded_server.hpp"
#include "proto/link/in_process_channel.hpp"
#include "proto/link/listener.hpp"
#include "proto/random.hpp"
#include "scheduler/dashboard/server.hpp"
#include "scheduler/driver.hpp"
#include "scheduler/log.hpp"
#include "scheduler/service.hpp"

namespace penstock::scheduler {
namespace {

// For the messages. More threads cost context switches, and pay only with many workers.
constexpr unsigned kCoresPerThread = 8;
constexpr unsigned kMostThreads = 8;

bool is_loopback(const std::string& address) {
  return address == "localhost" || address == "::1" || address.starts_with("127.");
}

absl::Status check(const ServerOptions& options) {
  if (is_loopback(options.address) || !options.token.empty() || options.allow_insecure) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "refusing to listen on " + options.address +
      " without a token, because anyone who can connect could run code on the workers. Set PENSTOCK_TOKEN to a "
      "secret, for workers and clients too, or pass --allow-insecure if you trust everyone on this network");
}

}  // namespace

struct Server::Parts {
  explicit Parts(DriverOptions options) : driver(std::move(options)) {}

  ~Parts() {
    driver.expect_end();
    if (in_process) in_process->close();
    if (server) server->listener().stop();
    driver.shut_down();
    if (server) server->stop(std::chrono::milliseconds(500));
    dashboard.reset();
  }

  Driver driver;
  std::unique_ptr<proto_service::GuardedServer> server;
  std::shared_ptr<proto_channel::InProcessChannel> in_process;
  std::unique_ptr<Dashboard> dashboard;
  std::string dashboard_url;
};

Server::Server(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Server::~Server() = default;

absl::StatusOr<std::unique_ptr<Server>> Server::start(ServerOptions options) {
  if (auto status = check(options); !status.ok()) return status;
  auto listener = proto_service::Listener::open(options.address, options.port, log(), "cluster port");
  if (!listener.ok()) return listener.status();
  auto parts = std::make_unique<Parts>(DriverOptions{options.core, proto_random::letters(16), /*dashboard=*/"",
                                                     options.max_waiting_bytes, options.paused_workers});
  Driver& driver = parts->driver;
  auto server = proto_service::GuardedServer::start(
      *std::move(listener),
      {.token = options.token,
       .methods = methods_of(driver),
       .refused = [&driver](const std::string& peer) { driver.refused_token(peer); },
       .dropped = [&driver] { driver.dropped_connection(); },
       .idle_timeout = options.idle_timeout,
       .threads = std::clamp(std::thread::hardware_concurrency() / kCoresPerThread, 1U, kMostThreads)});
  if (!server.ok()) return server.status();
  parts->server = *std::move(server);
  parts->in_process =
      std::make_shared<proto_channel::InProcessChannel>(parts->server->server(), parts->server->poller());

  if (options.dashboard) {
    auto dashboard = Dashboard::start({.address = options.dashboard_address,
                                       .port = options.dashboard_port,
                                       .allowed_hosts = options.dashboard_allowed_hosts,
                                       .allowed_hosts_option = options.dashboard_allowed_hosts_option},
                                      [&driver] { return driver.snapshot(); });
    if (!dashboard.ok()) return dashboard.status();
    parts->dashboard = std::move(*dashboard);
    parts->dashboard_url = parts->dashboard->url();
    parts->driver.set_dashboard(parts->dashboard_url);
  }
  return std::unique_ptr<Server>(new Server(std::move(parts)));
}

void Server::expect_end() { parts_->driver.expect_end(); }
std::uint16_t Server::port() const { return parts_->server->listener().port(); }
const std::string& Server::dashboard_url() const { return parts_->dashboard_url; }
std::shared_ptr<proto_channel::InProcessChannel> Server::in_process_channel() { return parts_->in_process; }

}  // namespace penstock::scheduler
