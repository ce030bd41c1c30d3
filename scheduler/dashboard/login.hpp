// The login of a dashboard that other machines can reach.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace penstock::scheduler {

// The functions are called on the dashboard's thread.
struct Login {
  // Browsers send a cookie to all ports of a host, so each cluster has its own name.
  std::string cookie_name;
  // Returns the value of a cookie for the ticket of a login link, or nothing if the ticket is not valid.
  std::function<std::optional<std::string>(std::string_view ticket)> cookie_for;
  std::function<bool(std::string_view value)> accepts_cookie;
  std::function<bool(std::string_view token, std::string_view path)> accepts_bearer;
};

}  // namespace penstock::scheduler
