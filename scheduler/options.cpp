#include "scheduler/options.hpp"

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <memory>

#include "proto/config_file.hpp"

namespace penstock::scheduler {

ProgramOptions parse_options(int argc, const char* const* argv) {
  ProgramOptions options;
  ServerOptions& server = options.server;
  CLI::App app("The scheduler of a Penstock cluster. It sends the tasks of clients to workers.", "penstock-scheduler");
  app.set_version_flag("--version", PENSTOCK_VERSION, "Print the version and exit");
  proto_config::add_config_file(app);
  app.formatter(std::make_shared<proto_config::HelpFormatter>());

  app.add_option("--address", server.address, "Address to listen on for clients and workers")
      ->type_name("ADDRESS")
      ->envname("PENSTOCK_ADDRESS")
      ->capture_default_str();
  app.add_option("--port", server.port, "Port for clients and workers. 0 means any free port")
      ->type_name("PORT")
      ->envname("PENSTOCK_PORT")
      ->capture_default_str();
  app.add_option("--dashboard-address", server.dashboard_address, "Address to listen on for the dashboard")
      ->type_name("ADDRESS")
      ->envname("PENSTOCK_DASHBOARD_ADDRESS")
      ->capture_default_str();
  app.add_option("--dashboard-port", server.dashboard_port,
                 "Port of the dashboard. 0 means any free port\nDefault: 8787, or the next free port")
      ->type_name("PORT")
      ->envname("PENSTOCK_DASHBOARD_PORT");
  bool no_dashboard = false;  // a normal flag, because CLI11 ignores the negation of negated flags in the environment
  app.add_flag("--no-dashboard", no_dashboard, "Do not serve the dashboard")->envname("PENSTOCK_NO_DASHBOARD");
  app.add_option("--token", server.token,
                 "Secret that clients and workers must know. Better set the environment variable:\n"
                 "other users of this machine can read command lines")
      ->type_name("SECRET")
      ->envname("PENSTOCK_TOKEN");
  app.add_flag("--allow-insecure", server.allow_insecure,
               "Listen on addresses that other machines can reach, even without a token")
      ->envname("PENSTOCK_ALLOW_INSECURE");

  using proto_config::add_seconds;
  constexpr double kLeast = 0.001;
  CoreOptions& core = server.core;
  add_seconds(app, "--heartbeat", "PENSTOCK_HEARTBEAT", core.heartbeat, "Time between heartbeats", kLeast);
  add_seconds(app, "--silence", "PENSTOCK_SILENCE", core.silence,
              "Disconnect a client or worker that has sent nothing for this long", kLeast);
  add_seconds(app, "--code-timeout", "PENSTOCK_CODE_TIMEOUT", core.code_timeout,
              "Fail a task if none of the workers has had its code and resources for this long", kLeast);
  add_seconds(app, "--no-worker-timeout", "PENSTOCK_NO_WORKER_TIMEOUT", core.no_worker_timeout,
              "Fail a task if no worker has been connected for this long. 0 means unlimited");
  app.add_option("--max-lost-workers", core.max_lost_workers,
                 "Fail a task when this many workers have died while running it")
      ->type_name("N")
      ->check(CLI::Range(1, 1000))
      ->envname("PENSTOCK_MAX_LOST_WORKERS")
      ->capture_default_str();
  app.add_option("--max-program-bytes", core.max_program_bytes,
                 "Maximum size of a program that a client uploads, such as 1GiB. The scheduler keeps up to 4")
      ->type_name("SIZE")
      ->transform(CLI::AsSizeValue(true))
      ->transform(proto_config::plain_number())  // runs first
      ->envname("PENSTOCK_MAX_PROGRAM_BYTES")
      ->default_str("256MiB");
  app.add_option("--log-level", options.log_level, "Least severe messages to log: debug, info, warn, error or off")
      ->type_name("LEVEL")
      ->check(CLI::IsMember({"debug", "info", "warn", "error", "off"}))
      ->envname("PENSTOCK_LOG_LEVEL")
      ->capture_default_str();

  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    std::exit(app.exit(error));
  }
  server.dashboard = !no_dashboard;
  return options;
}

}  // namespace penstock::scheduler
