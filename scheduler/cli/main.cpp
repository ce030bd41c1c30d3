// penstock: shows what the dashboard shows, in a terminal.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <iostream>
#include <thread>

#include "scheduler/cli/http.hpp"
#include "scheduler/cli/report.hpp"

namespace {

using namespace penstock::cli;

constexpr const char* kOverview = "/api/v2/overview";
constexpr const char* kStatus = "/api/v1/status";
constexpr int kHeldUp = 1;  // exit codes; 0: everything is well
constexpr int kFailed = 2;

void top(const std::string& dashboard, bool as_json) {
  while (std::cout) {
    const json overview = ask(dashboard, kOverview);
    if (as_json) {
      std::cout << overview << std::endl;
    } else {
      if (isatty(STDOUT_FILENO) != 0) std::cout << "\033[H\033[2J";
      std::cout << summary(overview) << "\n" << streams(overview) << "\n" << workers(overview) << std::endl;
    }
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

json trace(const std::string& dashboard, unsigned seconds) {
  Trace trace;
  json status = ask(dashboard, kStatus);
  const double begin = status["at"];
  const std::string since = "?all_threads&since=" + std::to_string(begin);
  for (unsigned i = 0; i < seconds; ++i) {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    trace.add(ask(dashboard, kStatus + since));
  }
  return trace.events();
}

int run(int argc, char** argv) {
  CLI::App app(
      "Shows what a Penstock cluster does.\n\n"
      "Exit codes: 0 if all is well, 1 if `status` finds a problem, 2 after an error",
      "penstock");
  app.set_version_flag("--version", PENSTOCK_VERSION, "Print the version and exit");
  app.require_subcommand(1);
  std::string dashboard = "127.0.0.1:8787";
  bool as_json = false;
  std::uint64_t id = 0;
  unsigned seconds = 10;
  app.add_option("--dashboard", dashboard, "Address of the scheduler's dashboard, HOST:PORT")
      ->envname("PENSTOCK_DASHBOARD")
      ->capture_default_str();
  const auto command = [&](const char* name, const char* text) {
    CLI::App* const made = app.add_subcommand(name, text);
    made->fallthrough();
    return made;
  };
  const auto with_json = [&](CLI::App* made) {
    made->add_flag("--json", as_json, "Print JSON");
    return made;
  };
  const CLI::App* const of_status = with_json(command("status", "Print a summary, and what holds streams up"));
  const CLI::App* const of_streams = with_json(command("streams", "List the streams"));
  const CLI::App* const of_workers = with_json(command("workers", "List the workers"));
  CLI::App* const of_errors = with_json(command("errors", "List the last errors, or show one of them"));
  of_errors->add_option("id", id, "ID of an error in the list")->check(CLI::PositiveNumber);
  const CLI::App* const of_top = with_json(command("top", "Show streams and workers, and update them each second"));
  CLI::App* const of_trace = command("trace", "Print what the worker threads run, for Perfetto or chrome://tracing");
  of_trace->add_option("--seconds", seconds, "How long to record")->check(CLI::Range(1U, 3600U))->capture_default_str();
  const CLI::App* const of_save = command("save", "Print an HTML page with the present state");
  CLI11_PARSE(app, argc, argv);

  if (of_top->parsed()) top(dashboard, as_json);
  if (of_trace->parsed()) std::cout << trace(dashboard, seconds) << "\n";
  if (of_save->parsed()) std::cout << page(ask(dashboard, kOverview), ask(dashboard, kStatus));
  if (of_errors->parsed()) {
    const json status = ask(dashboard, kStatus);
    const json& all = status["errors"];
    const auto one = std::find_if(all.begin(), all.end(), [&](const json& each) { return each["id"] == id; });
    if (id > 0 && one == all.end())
      throw std::runtime_error("error " + std::to_string(id) + " not found. Run `penstock errors` to list the errors");
    if (as_json) {
      std::cout << (id > 0 ? *one : all).dump(1) << "\n";
    } else {
      std::cout << (id > 0 ? error(*one, status["at"]) : errors(status));
    }
  }
  if (!of_status->parsed() && !of_streams->parsed() && !of_workers->parsed()) return 0;
  const json overview = ask(dashboard, kOverview);
  if (of_streams->parsed()) std::cout << (as_json ? overview["streams"].dump(1) + "\n" : streams(overview));
  if (of_workers->parsed()) std::cout << (as_json ? overview["workers"].dump(1) + "\n" : workers(overview));
  if (!of_status->parsed()) return 0;
  std::cout << (as_json ? overview.dump(1) + "\n" : summary(overview));
  return is_well(overview) ? 0 : kHeldUp;
}

}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_DFL);  // ends with `penstock top | head`
  try {
    const int code = run(argc, argv);
    return code > kHeldUp ? kFailed : code;
  } catch (const std::exception& error) {
    std::cerr << "penstock: " << error.what() << "\n";
    return kFailed;
  }
}
