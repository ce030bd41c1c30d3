// Counts the words of many files on a cluster, then on one thread, and compares results and times.
//
//   penstock-demo --scheduler HOST:PORT [--json] [--no-single] [--state FILE] [--at-least TIME] [PATH...]
//
// The pipeline is in run_on_cluster(). The program reads the files and sends them to the workers. The workers unzip
// them and count the words. The results come back in order, and the program adds them up.
//
// With --state, the program can be killed. The same command then continues from the last snapshot.
#include <fmt/core.h>

#include <algorithm>
#include <any>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <nlohmann/json.hpp>
#include <penstock/own_node.hpp>
#include <penstock/penstock.hpp>
#include <penstock/progress.hpp>
#include <thread>
#include <type_traits>
#include <unordered_map>
#include <utility>

#include "examples/demo/word_count.hpp"
#include "proto/command_line.hpp"

#ifdef PENSTOCK_DEMO_PERSISTS
#include <penstock/persist.hpp>
#endif

using namespace std::chrono_literals;

namespace demo {
namespace {

struct Options {
  std::string scheduler;
  std::string access;
  unsigned workers = 1;  // start when this many workers are connected
  bool json = false;
  bool no_single = false;
  std::string state;  // empty: no snapshots
  std::chrono::nanoseconds at_least{0};
  std::vector<std::string> paths;
};

struct Run {
  Totals totals;
  std::uint64_t skipped = 0;
  std::uint64_t lost = 0;
  std::uint64_t duplicated = 0;
  double seconds = 0;
};

// The part of a result that the lines of each second need.
struct Counted {
  std::uint64_t bytes;
  std::uint64_t words_so_far;
};

// How often each path has arrived at a sink.
using Arrivals = std::unordered_map<std::string, std::uint64_t>;

using Clock = std::chrono::steady_clock;

double seconds_since(Clock::time_point start) { return std::chrono::duration<double>(Clock::now() - start).count(); }

std::FILE* report_to = stdout;  // standard error with --json

template <class... Args>
void say(fmt::format_string<Args...> format, Args&&... args) {
  fmt::print(report_to, format, std::forward<Args>(args)...);
  std::fputc('\n', report_to);
  std::fflush(report_to);
}

void print_progress(const std::vector<Counted>& window) {
  std::uint64_t bytes = 0;
  for (const auto& each : window) bytes += each.bytes;
  say("{:>7} files/s {:>8.1f} MB/s {:>12} words so far", window.size(), static_cast<double>(bytes) / 1e6,
      window.back().words_so_far);
}

// Says once that a restart would continue the job. demo.sh waits for this line before it kills the program.
void announce_snapshot() {
  static bool is_announced = false;
  if (!std::exchange(is_announced, true)) say("a snapshot with results is on the disk");
}

// A sink that adds each element to a variable. persist() saves that variable, and loads it after a restart.
template <class T, class State>
class Tally : public penstock::Operator<Tally<T, State>, T, penstock::Nothing> {
 public:
  Tally(penstock::NodeContext context, State* state, void (*add)(State&, const T&))
      : penstock::Operator<Tally, T, penstock::Nothing>(std::move(context), "tally"), state_(*state), add_(add) {}

  void receive(const T& value, penstock::Delivery&) { add_(state_, value); }
  void saves(penstock::SavedState& saved) override {
    saved.keep(state_);
    if constexpr (std::is_same_v<State, Totals>) {
      if (state_.files > 0) saved.when_durable(announce_snapshot);
    }
  }

 private:
  State& state_;
  void (*const add_)(State&, const T&);
};

template <class T, class State>
void tally(const penstock::Stream<T>& stream, const char* name, State& state, void (*add)(State&, const T&)) {
  stream.template attach_sink<Tally<T, State>>(&state, add).named(name);
}

void note_result(Arrivals& arrivals, const FileResult& result) { ++arrivals[result.path]; }

// The element is the path if reading has failed.
void note_failure(Arrivals& arrivals, const penstock::Failure& failure) {
  const auto* const file = std::any_cast<File>(&failure.element);
  ++arrivals[file != nullptr ? file->path : std::any_cast<std::string>(failure.element)];
  say("skipped: {}", failure.text());
}

std::uint64_t times_of(const Arrivals& arrivals, const std::string& path) {
  const auto found = arrivals.find(path);
  return found != arrivals.end() ? found->second : 0;
}

void persist([[maybe_unused]] const penstock::NodeHandle& node, [[maybe_unused]] const std::string& path) {
#ifdef PENSTOCK_DEMO_PERSISTS
  node.persist(path, {.every = 500ms});
#else
  throw penstock::Error("--state needs a build with SQLite. Install SQLite and build again");
#endif
}

Run run_on_cluster(const penstock::Client& client, const std::vector<std::string>& files, const Options& options) {
  Run run;
  Arrivals counted, unread, uncounted;
  penstock::Stream<penstock::Failure> unreadable;
  penstock::Stream<penstock::Failure> uncountable;
  tally(unreadable, "unreadable", unread, note_failure);
  tally(uncountable, "uncountable", uncounted, note_failure);

  Clock::time_point due;
  const auto read_in_turn = [&due, pause = options.at_least / std::ssize(files)](const std::string& path) {
    std::this_thread::sleep_until(due);
    due = std::max(due, Clock::now() - 50ms) + pause;  // does not catch up after an outage
    return read_file(path);
  };

  auto paths = penstock::from_iterable(files).named("paths");
  auto results = paths.map(read_in_turn)
                     .on_error(penstock::ErrorPolicy::dead_letter(unreadable))
                     .scatter(client)
                     .map(count_words)
                     .gather()
                     .on_error(penstock::ErrorPolicy::dead_letter(uncountable));
  tally(results, "totals", run.totals, add_to);
  tally(results, "counted", counted, note_result);
  penstock::Progress progress(files.size(), "files");  // one line, if this is a terminal
  results
      .map([&](const FileResult& result) {
        progress.add();
        return Counted{result.bytes, run.totals.words};
      })
      .timed_window(1s, {.emit_empty = false})
      .named("progress")
      .sink([](const std::vector<Counted>& window) {
        if (!penstock::Progress::is_shown()) print_progress(window);
      });

  if (!options.state.empty()) persist(paths, options.state);
  if (run.totals.files > 0) say("continuing after {} files", run.totals.files);
  progress.add(run.totals.files);

  const auto start = Clock::now();
  paths.start();  // reads and emits on this thread; blocks while too many files are in flight
  paths.drain();
  run.seconds = seconds_since(start);
  run.skipped = unread.size() + uncounted.size();
  for (const auto& path : files) {
    const std::uint64_t times = times_of(counted, path) + times_of(unread, path) + times_of(uncounted, path);
    if (times == 0) ++run.lost;
    if (times > 1) run.duplicated += times - 1;
  }
  return run;
}

// Brings the files into the system's cache. Otherwise only the first run would wait for the disk.
void read_once(const std::vector<std::string>& files) {
  say("reading {} files once, for a fair comparison", files.size());
  for (const auto& path : files) {
    try {
      read_file(path);
    } catch (const std::exception&) {
      // run_on_cluster() reports it
    }
  }
}

Run run_on_one_thread(const std::vector<std::string>& files) {
  Run run;
  const auto start = Clock::now();
  for (const auto& path : files) {
    try {
      add_to(run.totals, count_words(read_file(path)));
    } catch (const std::exception&) {
      ++run.skipped;  // run_on_cluster() has reported it
    }
  }
  run.seconds = seconds_since(start);
  return run;
}

void print_totals(const Run& run) {
  say("\n{} files ({} skipped), {:.1f} MB, {} words, {} distinct", run.totals.files, run.skipped,
      static_cast<double>(run.totals.bytes) / 1e6, run.totals.words, run.totals.counts.size());
  for (const auto& [word, count] : run.totals.top(10)) say("{:>12}  {}", count, word);
}

void print_json(const Run& run, const std::optional<Run>& single) {
  nlohmann::ordered_json json;
  json["files"] = run.totals.files;
  json["skipped"] = run.skipped;
  json["bytes"] = run.totals.bytes;
  json["words"] = run.totals.words;
  json["distinct"] = run.totals.counts.size();
  json["top"] = run.totals.top(10);
  json["seconds"] = run.seconds;
  json["seconds_single"] = single ? nlohmann::ordered_json(single->seconds) : nullptr;
  std::cout << json.dump() << std::endl;
}

Options parse(int argc, char** argv) {
  Options options;
  penstock::proto_command_line::CommandLine line("penstock-demo", "Counts the words of files on a Penstock cluster.");
  line.add_text({"--scheduler", "ADDRESS", "PENSTOCK_SCHEDULER",
                 "Address of the scheduler, host:port\nDefault: the one in the access file, or else 127.0.0.1:8786"},
                options.scheduler);
  line.add_text({"--access", "FILE", "PENSTOCK_ACCESS", "Access file for TLS, such as client.json"}, options.access);
  line.add_number({"--wait-for-workers", "N", "", "Start when this many workers are connected"}, options.workers, 0,
                  1'000'000);
  line.add_flag({.name = "--json", .help = "End with the totals as one JSON object on standard output"}, options.json);
  line.add_flag({.name = "--no-single", .help = "Do not count again on one thread"}, options.no_single);
  line.add_text({"--state", "FILE", "", "Save snapshots in this file, and continue from its last one"}, options.state);
  line.add_duration({"--at-least", "TIME", "", "Read the files so slowly that all of them take this long"},
                    options.at_least);
  line.add_arguments({"paths", "...", "", "Files and folders\nDefault: /usr/include /usr/share/doc"}, options.paths);
  if (const auto code = line.parse(argc, argv, std::cout, std::cerr)) std::exit(*code);
  if (options.scheduler.empty() && options.access.empty()) options.scheduler = "127.0.0.1:8786";
  if (options.paths.empty()) {
    for (const char* path : {"/usr/include", "/usr/share/doc"}) {
      if (std::filesystem::exists(path)) options.paths.push_back(path);
    }
  }
  return options;
}

int run(const Options& options) {
  if (options.json) report_to = stderr;
  auto client = penstock::Client::connect(options.scheduler, {.access = options.access});
  client.wait_for_workers(options.workers, 60s);
  if (!client.dashboard().empty()) say("dashboard: {}", client.dashboard());

  std::vector<std::string> unreadable;
  const auto files = find_files(options.paths, unreadable);
  for (const auto& text : unreadable) say("skipped: {}", text);
  if (files.empty()) {
    fmt::print(stderr, "penstock-demo: no files found under the given paths\n");
    return 1;
  }
  if (!options.no_single) read_once(files);
  say("counting the words of {} files on {} workers", files.size(), client.workers());
  Run cluster = run_on_cluster(client, files, options);
  const std::string losses = fmt::format("{} lost, {} duplicated", cluster.lost, cluster.duplicated);
  cluster.skipped += unreadable.size();
  print_totals(cluster);
  say("\n{:.2f} s on the cluster", cluster.seconds);

  std::optional<Run> single;
  if (!options.no_single) {
    single = run_on_one_thread(files);
    say("{:.2f} s on one thread without it: {:.2f} times as long", single->seconds, single->seconds / cluster.seconds);
    if (single->totals.counts != cluster.totals.counts || single->totals.bytes != cluster.totals.bytes) {
      say("{}, and the totals differ; this is a bug in Penstock, please report it", losses);
      return 1;
    }
  }
  say("{}", losses);
  if (options.json) print_json(cluster, single);
  return cluster.lost == 0 && cluster.duplicated == 0 ? 0 : 1;
}

}  // namespace
}  // namespace demo

int main(int argc, char** argv) {
  penstock::init();
  const auto options = demo::parse(argc, argv);
  try {
    return demo::run(options);
  } catch (const std::exception& error) {
    fmt::print(stderr, "penstock-demo: {}\n", error.what());
    return 1;
  }
}
