// Asks the dashboard of a scheduler.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

namespace penstock::cli {

// `dashboard` is HOST:PORT, or the address of the page, such as http://127.0.0.1:8787/ or http://proxy/penstock/. The
// default port is 8787, but 80 for an address with http:// and a path. Waits for at most 10 s. Throws
// std::runtime_error with a text for the user.
nlohmann::json ask(const std::string& dashboard, const std::string& path);

}  // namespace penstock::cli
