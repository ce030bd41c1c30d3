// Finds the dashboard of a cluster for the program `penstock`, and sends requests to it. With TLS, it first logs in at
// the scheduler, which gives it a ticket for these requests. Otherwise it shows the key of PENSTOCK_TOKEN, if that is set.
#include "scheduler/cli/dashboard.hpp"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <asio.hpp>
#include <filesystem>
#include <stdexcept>
#include <utility>

#include "absl/strings/match.h"
#include "cluster.grpc.pb.h"
#include "proto/access/token_text.hpp"
#include "proto/address.hpp"
#include "proto/own_addresses.hpp"
#include "scheduler/access/folder.hpp"
#include "scheduler/cli/http.hpp"
#include "scheduler/dashboard/tickets.hpp"

namespace penstock::cli {
namespace {

constexpr std::chrono::seconds kLoginTimeout{10};

void check(const absl::Status& status) {
  if (!status.ok()) throw std::runtime_error(std::string(status.message()));
}

bool is_on_loopback(const std::string& url) {
  return proto_address::is_loopback(scheduler::host_of(url.substr(url.find("//") + 2)));
}

// Returns whether the address is one of this machine. A connection to it then has the same address at both ends.
bool is_this_machine(const std::string& address) {
  const std::string own = scheduler::host_of(proto_address::local_address_towards(address).value_or("") + ":");
  asio::io_context context;
  std::error_code unknown;
  const auto found = asio::ip::tcp::resolver(context).resolve(scheduler::host_of(address), "", unknown);
  return proto_address::is_loopback(own) || std::any_of(found.begin(), found.end(), [&](const auto& each) {
           return each.endpoint().address().to_string() == own;
         });
}

}  // namespace

Dashboard::Dashboard(Options options)
    : options_(std::move(options)),
      address_(options_.address.empty() ? "127.0.0.1:8787" : with_answering_port(options_.address)) {
  using proto_access::Role;
  if (options_.access.empty()) return;
  const bool is_admin = std::filesystem::exists(proto_access::file_at(options_.access, Role::kAdmin));
  auto credentials = proto_access::Credentials::from_file(options_.access, is_admin ? Role::kAdmin : Role::kClient);
  check(credentials.status());
  credentials_ = *std::move(credentials);
  // An explicit address may belong to a dashboard outside of this cluster, so the login then waits until it is needed.
  if (options_.address.empty()) log_in();
}

// Asks the scheduler for a ticket. It also sets the dashboard's address, unless the user has given one.
void Dashboard::log_in() {
  check(credentials_.refresh());
  const std::string given = credentials_.current_address(options_.scheduler);
  if (given.empty()) throw std::runtime_error(credentials_.path() + " has no address. Add --scheduler HOST:PORT");
  auto scheduler = proto_address::complete(given);
  check(scheduler.status());
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kLoginTimeout);
  v1::Login login;
  const grpc::Status status = v1::Cluster::NewStub(credentials_.connect(*scheduler))->LogIn(&context, {}, &login);
  if (!status.ok()) {
    throw std::runtime_error("cannot log in at the scheduler at " + *scheduler + ": " + credentials_.explain(status));
  }
  // From here on, `scheduler` is the address at which the connection has succeeded.
  scheduler = credentials_.reached_address(*scheduler);
  if (login.dashboard().empty()) throw std::runtime_error("the scheduler at " + *scheduler + " has no dashboard");
  ticket_ = login.ticket();
  logged_in_ = std::chrono::steady_clock::now();
  if (options_.address.empty()) address_ = login.dashboard();
  const bool uses_https = login.dashboard().starts_with("https://");
  if (!uses_https && options_.address.empty() && is_on_loopback(address_) && !is_this_machine(*scheduler)) {
    throw std::runtime_error("the dashboard of the scheduler at " + *scheduler +
                             " listens only on its own machine. Start the scheduler with --dashboard-address 0.0.0.0");
  }
  if (!uses_https) return;
  // With --scheduler, the user may reach the machine under another name than the one that the scheduler tells. So the
  // dashboard's address gets the user's name for the host.
  if (options_.address.empty() && !options_.scheduler.empty()) {
    address_ = "https://" + scheduler->substr(0, scheduler->rfind(':')) + address_.substr(address_.rfind(':'));
  }
  // page_of() adds "http://", but the ticket of such a dashboard must never travel without TLS.
  if (!absl::StrContains(address_, "://")) address_ = page_of(address_).replace(0, 4, "https");
  if (!absl::StartsWithIgnoreCase(address_, "https://")) {
    throw std::runtime_error("--dashboard: this dashboard needs a login, so its address must begin with https://");
  }
}

nlohmann::json Dashboard::ask(const std::string& path, const std::string& method) {
  if (!credentials_.uses_tls()) {
    const std::string token = proto_token::from_environment();
    return cli::ask(address_, path,
                    {.ticket = token.empty() ? "" : scheduler::dashboard_key(token),
                     .is_only_for_own_user = options_.address.empty()},
                    method);
  }
  const auto with_ticket = [&] {
    return cli::ask(address_, path, {credentials_.access()->authority, ticket_}, method);
  };
  // The ticket is renewed after half of its lifetime, so that it does not expire during a request.
  if (!ticket_.empty() && std::chrono::steady_clock::now() - logged_in_ > scheduler::kLinkLifetime / 2) log_in();
  try {
    return with_ticket();
  } catch (const LoginNeeded&) {  // There was no login yet, or the scheduler's certificate was renewed.
    log_in();
    return with_ticket();
  }
}

std::string Dashboard::link() {
  if (credentials_.uses_tls() && !options_.address.empty()) log_in();
  // The owner gets a login link too, because the browser may run on another machine, or outside of a container.
  const std::string ticket = credentials_.uses_tls() ? ticket_ : ask("/api/v2/ticket").value("ticket", "");
  return page_of(address_) + (ticket.empty() ? "" : "login?ticket=" + ticket);
}

}  // namespace penstock::cli
