#include "scheduler/server.hpp"

#include <spdlog/spdlog.h>

#include "absl/status/status.h"
#include "proto/link/channel.hpp"
#include "proto/link/guarded_service.hpp"
#include "proto/link/in_process_channel.hpp"
#include "proto/link/listener.hpp"
#include "proto/random.hpp"
#include "scheduler/dashboard/server.hpp"
#include "scheduler/driver.hpp"
#include "scheduler/log.hpp"
#include "scheduler/service.hpp"

namespace penstock::scheduler {
namespace {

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
  Parts(DriverOptions options, std::string token, std::unique_ptr<proto_service::Listener> of_cluster)
      : driver(std::move(options)),
        listener(std::move(of_cluster)),
        service(
            std::move(token), methods_of(driver), [this](const std::string& peer) { listener->trust(peer); },
            [this](const std::string& peer) { driver.refused_token(peer); }) {}

  ~Parts() {
    driver.expect_end();
    if (in_process) in_process->close();
    listener->stop();
    driver.shut_down();
    if (server) {
      server->Shutdown(std::chrono::system_clock::now() + std::chrono::milliseconds(500));
      server->Wait();
    }
    dashboard.reset();
  }

  Driver driver;
  const std::unique_ptr<proto_service::Listener> listener;
  proto_service::GuardedService service;
  std::unique_ptr<grpc::Server> server;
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
  auto parts = std::make_unique<Parts>(
      DriverOptions{options.core, proto_random::letters(16), /*dashboard=*/"", options.max_waiting_bytes},
      options.token, *std::move(listener));

  grpc::ServerBuilder builder;
  builder.RegisterCallbackGenericService(&parts->service);
  // Must come before the other arguments, because gRPC uses the first value.
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, static_cast<int>(options.idle_timeout.count()));
  proto_channel::each_server_argument([&](const char* name, int value) { builder.AddChannelArgument(name, value); });
  builder.SetMaxReceiveMessageSize(proto_limits::kMaxMessageBytes);  // otherwise gRPC uses its default
  auto acceptor = builder.experimental().AddExternalConnectionAcceptor(
      grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD, grpc::InsecureServerCredentials());
  parts->server = builder.BuildAndStart();
  if (!parts->server) return absl::InternalError("gRPC could not start a server. Its own messages above say why");
  parts->in_process = std::make_shared<proto_channel::InProcessChannel>(*parts->server);
  parts->listener->start(std::move(acceptor), [driver = &parts->driver] { driver->dropped_connection(); });

  if (options.dashboard) {
    auto dashboard = Dashboard::start({.address = options.dashboard_address,
                                       .port = options.dashboard_port,
                                       .allowed_hosts = options.dashboard_allowed_hosts,
                                       .allowed_hosts_option = options.dashboard_allowed_hosts_option},
                                      [driver = &parts->driver] { return driver->snapshot(); });
    if (!dashboard.ok()) return dashboard.status();
    parts->dashboard = std::move(*dashboard);
    parts->dashboard_url = parts->dashboard->url();
    parts->driver.set_dashboard(parts->dashboard_url);
  }
  return std::unique_ptr<Server>(new Server(std::move(parts)));
}

void Server::expect_end() { parts_->driver.expect_end(); }
std::uint16_t Server::port() const { return parts_->listener->port(); }
const std::string& Server::dashboard_url() const { return parts_->dashboard_url; }
std::shared_ptr<proto_channel::InProcessChannel> Server::in_process_channel() { return parts_->in_process; }

}  // namespace penstock::scheduler
