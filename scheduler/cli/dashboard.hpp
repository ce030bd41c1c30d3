// Finds the dashboard of a scheduler, and logs in if necessary.
#pragma once

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>

#include "proto/access/credentials.hpp"

namespace penstock::cli {

// All functions throw std::runtime_error with a text for the user.
class Dashboard {
 public:
  struct Options {
    std::string address;    // as for ask(); empty: the one that the scheduler tells, or else 127.0.0.1:8787
    std::string access;     // an access file or folder; empty: no login
    std::string scheduler;  // empty: the address in the access file
  };

  explicit Dashboard(Options options);

  nlohmann::json ask(const std::string& path, const std::string& method = "GET");
  // Returns a link for a browser, with a ticket if the dashboard needs a login.
  std::string link();

 private:
  void log_in();

  const Options options_;
  proto_access::Credentials credentials_;
  std::string address_;
  std::string ticket_;
  std::chrono::steady_clock::time_point logged_in_;
};

}  // namespace penstock::cli
