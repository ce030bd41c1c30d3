// Creates clients, for Client::connect() and Client::local().
#pragma once

#include <exception>
#include <functional>
#include <memory>

#include "client/driver_options.hpp"
#include "penstock/client.hpp"

namespace penstock::detail {

// Whether a new client is the one that Client::current() returns.
enum class Current { kBecomes, kStays };

// Starts a connection; `connected` is called once, on any thread.
void start_client(client::DriverOptions options, std::shared_ptr<void> cluster, Current current,
                  std::function<void(std::exception_ptr, Client)> connected);

// Starts a connection and waits for it. Throws Error if that fails.
Client connect_client(client::DriverOptions options, std::shared_ptr<void> cluster,
                      Current current = Current::kBecomes);

// Checks the options and fills in the defaults.
client::DriverOptions driver_options(const ClientOptions& options);

}  // namespace penstock::detail
