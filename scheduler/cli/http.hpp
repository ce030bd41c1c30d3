// Asks the dashboard of a scheduler.
#pragma once

#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>

namespace penstock::cli {

struct Secrets {
  std::string authority;  // for https: it has issued the scheduler's certificate; the system must trust others
  std::string ticket;     // sent as a bearer token
  bool is_only_for_own_user = false;  // The user has not named the dashboard, so another user must not get the ticket.
};

struct LoginNeeded : std::runtime_error {
  using runtime_error::runtime_error;
};

// `dashboard` is HOST:PORT, or the address of the page, such as http://127.0.0.1:8787/ or http://proxy/penstock/. The
// default port is 8787, but that of the scheme for https, and for http with a path.
// Waits for at most 10 s. Throws std::runtime_error with a text for the user.
nlohmann::json ask(const std::string& dashboard, const std::string& path, const Secrets& secrets,
                   const std::string& method = "GET");

// http://HOST/ and https://HOST/ can mean a scheduler at port 8787, or a proxy at the port of the scheme. If only the port
// that is not the default accepts a connection, returns the address with that port. Otherwise returns it unchanged.
std::string with_answering_port(const std::string& dashboard);

// Returns the address of the first page, with a slash at its end.
std::string page_of(const std::string& dashboard);

}  // namespace penstock::cli
