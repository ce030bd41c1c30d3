// Commands such as `penstock peek` and `penstock profile` get their data from the HTTP API of the dashboard. This file
// finds that dashboard for them. If the cluster uses TLS, it also logs in: it shows the scheduler the certificate from
// the user's access file, and gets a short-lived ticket for the requests.
#pragma once

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>

#include "proto/access/credentials.hpp"

namespace penstock::cli {

// A client for the HTTP API of a dashboard. If the cluster uses TLS, it gets a ticket from the scheduler, and renews
// the ticket before it expires. All functions throw std::runtime_error with a text for the user.
class Dashboard {
 public:
  struct Options {
    // The dashboard's address. If it is empty, the scheduler tells it at the login. Without a login, the default is
    // 127.0.0.1:8787.
    std::string address;
    std::string access;     // This is an access file or folder. If it is empty, PENSTOCK_TOKEN is used.
    std::string scheduler;  // If it is empty, the address in the access file is used.
  };

  explicit Dashboard(Options options);

  // Sends a request for a path such as "/api/v2/overview", and returns the answer.
  nlohmann::json ask(const std::string& path, const std::string& method = "GET");
  // Returns a link for a browser, with a ticket unless the dashboard is open to everybody.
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
