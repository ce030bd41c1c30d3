#include "scheduler/options.hpp"

#include <cstdlib>
#include <iostream>

#include "proto/command_line.hpp"

namespace penstock::scheduler {

ProgramOptions parse_options(int argc, const char* const* argv) {
  ProgramOptions options;
  ServerOptions& server = options.server;
  proto_command_line::CommandLine line(
      "penstock-scheduler", "The scheduler of a Penstock cluster. It sends the tasks of clients to workers.");
  line.add_config_file();

  line.add_text({"--address", "ADDRESS", "PENSTOCK_ADDRESS", "Address to listen on for clients and workers"},
                server.address);
  line.add_port({"--port", "PORT", "PENSTOCK_PORT", "Port for clients and workers. 0 means any free port"},
                server.port);
  line.add_text(
      {"--dashboard-address", "ADDRESS", "PENSTOCK_DASHBOARD_ADDRESS", "Address to listen on for the dashboard"},
      server.dashboard_address);
  line.add_port({"--dashboard-port", "PORT", "PENSTOCK_DASHBOARD_PORT",
                 "Port of the dashboard. 0 means any free port\nDefault: 8787, or the next free port"},
                server.dashboard_port);
  line.add_list({"--dashboard-allowed-hosts", "NAMES", "PENSTOCK_DASHBOARD_ALLOWED_HOSTS",
                 "Host names of the dashboard besides those of this machine, such as that of a proxy.\n"
                 "Separate them by commas. * allows all\n"
                 "Default: none if it listens on loopback, and otherwise all"},
                server.dashboard_allowed_hosts, ',');
  bool no_dashboard = false;
  line.add_flag({"--no-dashboard", "", "PENSTOCK_NO_DASHBOARD", "Do not serve the dashboard"}, no_dashboard);
  line.add_text({"--access", "FOLDER", "PENSTOCK_ACCESS",
                 "Use TLS. The first start creates this folder, with the access files for clients, workers and admins"},
                server.access);
  line.add_text({"--advertise", "ADDRESS", "PENSTOCK_ADVERTISE",
                 "Address of this scheduler in the access files, host or host:port\n"
                 "Default: the host that they have. At first --address, or for 0.0.0.0 the address of this machine's "
                 "default route"},
                server.advertise);
  line.add_secret({"--token", "SECRET", "PENSTOCK_TOKEN",
                   "Secret for clients and workers without TLS. Better set the environment variable:\n"
                   "other users of this machine can read command lines"},
                  server.token);
  line.add_flag({"--allow-insecure", "", "PENSTOCK_ALLOW_INSECURE",
                 "Without --access or a token, admit all users and machines, also to the dashboard"},
                server.allow_insecure);

  constexpr std::chrono::milliseconds kLeast{1};
  CoreOptions& core = server.core;
  line.add_duration({"--heartbeat", "SECONDS", "PENSTOCK_HEARTBEAT", "Time between heartbeats, less than --silence"},
                    core.heartbeat, kLeast);
  line.add_duration(
      {"--silence", "SECONDS", "PENSTOCK_SILENCE", "Disconnect a client or worker that has sent nothing for this long"},
      core.silence, kLeast);
  line.add_duration({"--session-timeout", "SECONDS", "PENSTOCK_SESSION_TIMEOUT",
                     "How long a client or worker may be disconnected and still continue its tasks.\n"
                     "The running tasks of a killed client end after this time"},
                    core.session_timeout, kLeast);
  line.add_duration({"--code-timeout", "SECONDS", "PENSTOCK_CODE_TIMEOUT",
                     "Fail a task if none of the workers has had its code and resources for this long"},
                    core.code_timeout, kLeast);
  line.add_duration({"--no-worker-timeout", "SECONDS", "PENSTOCK_NO_WORKER_TIMEOUT",
                     "Fail a task if no worker has been connected for this long. 0 means unlimited"},
                    core.no_worker_timeout);
  line.add_number({"--max-lost-workers", "N", "PENSTOCK_MAX_LOST_WORKERS",
                   "Fail a task when this many workers have died while running it"},
                  core.max_lost_workers, 1, 1000);
  line.add_size({"--max-program-bytes", "SIZE", "PENSTOCK_MAX_PROGRAM_BYTES",
                 "Maximum size of a program that a client uploads, such as 1GiB. The scheduler keeps up to 4"},
                core.max_program_bytes);
  line.add_log_level(options.log_level);

  if (const auto code = line.parse(argc, argv, std::cout, std::cerr)) std::exit(*code);
  if (core.heartbeat >= core.silence) {
    const auto seconds = [](Duration time) { return std::chrono::duration<double>(time).count(); };
    std::cerr << "--silence (" << seconds(core.silence) << " s) must be longer than --heartbeat ("
              << seconds(core.heartbeat) << " s). Otherwise the scheduler disconnects healthy clients and workers\n";
    std::exit(proto_command_line::kInvalidValue);
  }
  server.dashboard = !no_dashboard;
  return options;
}

}  // namespace penstock::scheduler
