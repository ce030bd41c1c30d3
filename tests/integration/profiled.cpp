// Runs streams for profile_test.py until it is killed. It aborts if an element fails.
//
//   profiled WHERE FUNCTION...
//
// WHERE is the address of a scheduler, "threads" for a local cluster, or "alone". Each FUNCTION gets a stream of that name.
#include <iostream>
#include <map>
#include <optional>
#include <penstock/dashboard.hpp>
#include <penstock/penstock.hpp>
#include <string>
#include <thread>
#include <vector>

#include "tests/integration/profiled_functions.hpp"

namespace {

void run_stream(const std::optional<penstock::Client>& client, const std::string& name) {
  const std::map<std::string, int (*)(int)> functions{{"score", score},
                                                      {"watch_clock", watch_clock},
                                                      {"ask_server", ask_server},
                                                      {"be_difficult", be_difficult},
                                                      {"reset_handlers", reset_handlers}};
  penstock::Stream<int> source;
  source.named(name);
  std::optional<penstock::Dashboard> dashboard;
  if (client) {
    const auto results = source.scatter(*client).map(functions.at(name)).gather();
    results.sink(name == "ask_server" ? ask_server : +[](int element) { return element; });
  } else {
    source.sink(functions.at(name));
    dashboard.emplace(source, penstock::DashboardOptions{.port = 0});
  }
  std::cerr << name + " is at " + (client ? client->dashboard() : dashboard->url()) + "\n";
  for (int i = 0;; ++i) source.emit(i);
}

}  // namespace

int main(int argc, char** argv) {
  handle_signals();
  penstock::init();
  const std::string where = argv[1];
  std::optional<penstock::Client> client;
  if (where == "threads") {
    client =
        penstock::Client::local({.mode = penstock::LocalOptions::Workers::kThreads, .workers = 2, .dashboard_port = 0});
  } else if (where != "alone") {
    client = penstock::Client::connect(where, {.upload = true});
  }
  std::vector<std::jthread> others;
  for (int i = 3; i < argc; ++i) others.emplace_back(run_stream, client, argv[i]);
  run_stream(client, argv[2]);
}
