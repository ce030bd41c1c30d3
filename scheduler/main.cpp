// penstock-scheduler: runs a scheduler until SIGINT or SIGTERM.
#include <signal.h>

#include "proto/descriptors.hpp"
#include "scheduler/log.hpp"
#include "scheduler/options.hpp"
#include "scheduler/server.hpp"

int main(int argc, char** argv) {
  using namespace penstock::scheduler;
  // Blocks the signals before any thread starts, so that sigwait() below receives them.
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGINT);
  sigaddset(&stop, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);

  penstock::proto_descriptors::allow_many();
  const ProgramOptions options = parse_options(argc, argv);
  log().set_level(spdlog::level::from_str(options.log_level));

  auto server = Server::start(options.server);
  if (!server.ok()) {
    log().error("{}", std::string(server.status().message()));
    return 1;
  }
  log().info("clients and workers: {}:{}", options.server.address, (*server)->port());
  if (!(*server)->dashboard_url().empty()) {
    log().info("dashboard: {}", (*server)->dashboard_url());
  }
  if ((*server)->dashboard_url().starts_with("https:")) {
    log().info("for a login link, run: penstock dashboard --access {}", options.server.access);
  }
  int signal = 0;
  sigwait(&stop, &signal);
  log().info("stopping on signal {}", signal);
  server->reset();
  return 0;
}
