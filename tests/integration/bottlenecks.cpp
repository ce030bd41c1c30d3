// A stream with one bottleneck, for the test of the dashboard. Runs until it is killed.
//
//   bottlenecks HOST:PORT KIND
//
// Each stream has the same nodes "a" to "d", of which "b" and "c" run on workers. Its name is a letter that says
// nothing either: the test finds the program by its KIND, which the client's name contains.
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <optional>
#include <penstock/detail/graph/graph_report.hpp>
#include <penstock/own_node.hpp>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#if PENSTOCK_HAS_PERSIST
#include <penstock/dashboard.hpp>
#include <penstock/event_time.hpp>
#include <penstock/persist.hpp>
#endif

namespace {

using namespace std::chrono_literals;

std::string kind;

int pass(int x) { return x; }
int slow(int x) {
  std::this_thread::sleep_for(20ms);
  return x;
}
int stuck_at_100(int x) {
  if (x == 100) std::this_thread::sleep_for(1h);
  return x;
}
int fail_sometimes(int x) {
  if (x % 10 == 3) throw std::out_of_range("no price for " + std::to_string(x));
  return x;
}

int kill_worker_sometimes(int x) {
  if (x % 20 != 3) return x;
  std::cerr << "no memory for " << x << std::endl;
  std::abort();
}

int ignore_timeout() { return stuck_at_100(100); }
int take_memory() {
  const std::string memory(700 << 20, 'x');
  return stuck_at_100(100) + memory.back();
}

// Failed tasks of several kinds, without a stream.
void fail_in_many_ways(const penstock::Client& client) {
  client.with({.retries = 2}).submit(fail_sometimes, 3).wait();
  std::vector<int> numbers(1000);
  numbers[900] = 903;
  for (const auto& future : client.with({.batch = 256}).map(fail_sometimes, numbers)) future.wait();
  client.with({.timeout = 10ms, .grace = 10ms}).submit(ignore_timeout).wait();
  client.submit(take_memory).wait();
}

// 50 streams. The first one has 60 nodes.
void run_many_streams(const penstock::Client& client) {
  std::vector<penstock::Stream<int>> sources(50);
  for (std::size_t i = 0; i < sources.size(); ++i) {
    penstock::Stream<int> last = sources[i].named("stream-" + std::to_string(i));
    for (int nodes = 5; i == 0 && nodes < 60; ++nodes) last = last.map(pass);
    last.scatter(client).map(pass).gather().sink([](int) {});
  }
  for (;; std::this_thread::sleep_for(200ms)) {
    for (const auto& source : sources) source.emit(1);
  }
}

void run_many_idle_streams(const penstock::Client& client, std::size_t count) {
  const std::vector<penstock::Stream<int>> sources(count);
  for (const auto& source : sources) source.scatter(client).map(pass).gather().sink([](int) {});
  if (kind != "500_streams_exit") std::this_thread::sleep_for(1h);
  while (!std::filesystem::exists(std::getenv("EXIT_FILE"))) std::this_thread::sleep_for(50ms);
  std::exit(0);
}

// Its last element fails, and the exception leaves the function.
void run_failing_job(const penstock::Client& client) {
  penstock::Stream<int> source;
  source.named("job").scatter(client).map(fail_sometimes).gather().sink([](int) {});
  for (int i = 0; i <= 3; ++i) source.emit(i);
  source.drain();
}

int take_200_ms(int x) {
  std::this_thread::sleep_for(200ms);
  return x;
}
int fail_always(int) { throw std::out_of_range("no price"); }

// 80 elements at once, of which 20 fail before scatter(). Their dead letters join the results.
void run_burst(const penstock::Client& client) {
  penstock::Stream<int> source;
  penstock::Stream<penstock::Failure> bad;
  const auto marks = bad.named("bad").map([](const penstock::Failure&) { return -1; });
  source.named("s")
      .map([](int x) { return x % 4 != 0 ? x : throw std::invalid_argument("not a number"); })
      .named("parse")
      .on_error(penstock::ErrorPolicy::dead_letter(bad))
      .scatter(client)
      .map(pass)
      .gather()
      .union_with(marks)
      .sink([](int) {})
      .named("store");
  for (int x = 0; x < 80; ++x) source.emit(x);
  std::this_thread::sleep_for(1h);
}

// A job with 20 errors that is over before the first heartbeat. Its stream ends before the program, except with exit().
void run_short_job(const penstock::Client& client) {
  penstock::Stream<int> source;
  source.map(fail_sometimes).on_error(penstock::ErrorPolicy::skip()).scatter(client).map(pass).gather().sink([](int) {
  });
  for (int i = 0; i < 20; ++i) source.emit(3);
  source.drain();
  if (kind == "short_job_exits") std::exit(0);
}

// A report shares the gate of a stream, and so its client. If another thread destroys the stream meanwhile, the report has the
// last reference. This sink causes that for the report at the exit.
class ClientGiver : public penstock::Operator<ClientGiver, int, penstock::Nothing> {
 public:
  static inline std::atomic<bool> exits{false};

  ClientGiver(const penstock::NodeContext& context, penstock::Client client)
      : Operator(context, "giver"), client_(std::move(client)) {}
  void receive(int /*element*/, penstock::Delivery& /*delivery*/) {}
  void report(penstock::detail::NodeReport& report) const override {
    if (exits) report.rest = [last = std::exchange(client_, std::nullopt)](penstock::detail::NodeReport&) {};
  }

 private:
  mutable std::optional<penstock::Client> client_;
};

void exit_while_a_report_has_a_client(const penstock::Client& client, penstock::Client other) {
  run_short_job(other);
  const penstock::Stream<int> source;
  source.scatter(client).map(pass).gather().attach_sink<ClientGiver>(std::move(other));
  ClientGiver::exits = true;
  std::exit(0);
}

// One element and its 24 parts are in flight, and never finish.
void run_flatten(const penstock::Client& client) {
  penstock::Stream<std::vector<int>> source;
  source.scatter(client, {.max_in_flight = 18}).flatten().map(stuck_at_100).gather().sink([](int) {});
  source.emit(std::vector<int>(24, 100));
  std::this_thread::sleep_for(1h);
}

// 40 nodes with branches, joins and dead letters, like the pipeline of a detector.
void run_forty_nodes(const penstock::Client& client) {
  const auto add = [](int a, int b) { return a + b; };
  penstock::Stream<int> frames;
  penstock::Stream<int> darks;
  penstock::Stream<int> geometry;
  penstock::Stream<penstock::Failure> bad;
  bad.named("bad").sink([](const penstock::Failure&) {}).named("set_aside");
  const auto policy = penstock::ErrorPolicy::dead_letter(bad);
  const auto loaded = frames.named("frames").scatter(client).map(pass).named("load");
  const auto dark = darks.named("darks").scatter(client).map(pass).named("load_dark");
  const auto shape = geometry.named("geometry").scatter(client);
  const auto bins = shape.map(pass).named("bins_of");
  const auto corrected = loaded.combine_latest(dark)
                             .starmap(add)
                             .named("minus_dark")
                             .combine_latest(shape.map(pass).named("polarization_correction"))
                             .starmap([](int a, int b) { return a - b; });  // a lambda on the workers
  const auto mask = corrected.combine_latest(bins).starmap(add).named("mask_of_the_outliers_in_each_ring");
  const auto rings = corrected.zip(mask).starmap(add).named("masked").combine_latest(bins).starmap(add).named("rings");
  const auto results = rings.map(fail_sometimes).gather().on_error(policy);
  for (const std::string name : {"mean", "median", "deviation"}) {
    results.map(pass).named(name).on_error(policy).filter(pass).sink(pass).named(name + ".csv").on_error(policy);
  }
  results.map([](int x) { return x; }).sink(pass).named("plot");  // a lambda in the program
  mask.filter([](int x, int least) { return x >= least; }, 0)
      .take_until([](int x) { return x < 0; })
      .accumulate([](int first, int) { return first; }, 0)
      .gather()
      .on_error(policy)
      .sink(pass)
      .named("masks");
  geometry.emit(0);
  darks.emit(0);
  for (int i = 0;; ++i) {
    frames.emit(i);
    std::this_thread::sleep_for(50ms);
  }
}

#if PENSTOCK_HAS_PERSIST
// Counts the numbers in $FOLDER/in.txt, until 100 stops its snapshots. It also has a dashboard of its own.
int run_persisted(const penstock::Client& client) {
  std::signal(SIGXFSZ, SIG_IGN);  // so that a limit on the size of files acts like a full disk
  const std::string folder = std::getenv("FOLDER");
  const auto lines = penstock::from_textfile(folder + "/in.txt", {.tail = true}).named("s<b>");
  lines.map([](const std::string& line) { return std::stoi(line); })
      .scatter(client)
      .map(stuck_at_100)
      .gather()
      .keyed_accumulate([](int x) { return x; }, [](int count, int) { return count + 1; }, 0)
      .named("counts\x1b[2J\xff")
      .sink([](const auto&) {});
  lines.persist(folder + "/state.db", {.every = 50ms});
  const penstock::Dashboard dashboard(lines, {.port = 0});
  std::cerr << "own dashboard: " << dashboard.url() << std::endl;
  return penstock::run(lines);
}

// Reads 20 lines of $FOLDER/in.txt each second. Each has a time in seconds since 1970.
int run_behind(const penstock::Client& client) {
  const std::string folder = std::getenv("FOLDER");
  const auto lines = penstock::from_textfile(folder + "/in.txt", {.tail = true}).named("orders<i>");
  lines.rate_limit(50ms)
      .map([](const std::string& line) { return std::stoi(line); })
      .scatter(client)
      .map(pass)
      .gather()
      .event_time([](int time) { return penstock::EventTime(std::chrono::seconds(time)); })
      .tumbling(10s)
      .count()
      .named("counts")
      .sink([](const auto&) {});
  lines.persist(folder + "/state.db", {.every = 500ms});
  const penstock::Dashboard dashboard(lines, {.port = 0});
  std::cerr << "own dashboard: " << dashboard.url() << std::endl;
  return penstock::run(lines);
}
#endif

int (*function())(int) {
  if (kind == "takes_200_ms") return take_200_ms;
  if (kind == "kills_workers") return kill_worker_sometimes;
  if (kind == "slow_function") return slow;
  if (kind == "one_stuck" || kind == "last_stuck") return stuck_at_100;
  return kind == "throws" ? fail_sometimes : pass;
}

}  // namespace

int main(int argc, char** argv) {
  penstock::init();
  if (argc != 3) return 2;
  kind = argv[2];
  const auto client = penstock::Client::connect(argv[1], {.name = kind});
  if (kind == "many_streams") run_many_streams(client);
  if (kind.starts_with("500_streams")) run_many_idle_streams(client, 500);
  if (kind == "1200_streams") run_many_idle_streams(client, 1200);
  if (kind == "forty_nodes") run_forty_nodes(client);
  if (kind == "burst") run_burst(client);
  if (kind == "report_has_client") exit_while_a_report_has_a_client(client, penstock::Client::connect(argv[1]));
  if (kind == "flatten") run_flatten(client);
#if PENSTOCK_HAS_PERSIST
  if (kind == "persisted") return run_persisted(client);
  if (kind == "behind") return run_behind(client);
#endif
  if (kind == "failing_job") {
    try {
      run_failing_job(client);
    } catch (const std::exception&) {
      return 1;
    }
  }
  if (kind.starts_with("short_job")) {
    run_short_job(client);
    if (kind == "short_job_stays") std::this_thread::sleep_for(1h);
    return 0;
  }
  if (kind == "equal_failures") {
    for (int i = 0; i < 47; ++i) client.submit(fail_always, i).wait();
    return client.submit(fail_sometimes, 3).wait(), 0;
  }
  if (kind == "many_failures") return fail_in_many_ways(client), 0;
  penstock::Stream<int> source;
  source.named("s")
      .map([](int x) { return x; })
      .named("a")
      .scatter(client)
      .map(pass)
      .named("b")
      .map(function())
      .named("c")
      .gather()
      .on_error(penstock::ErrorPolicy::skip())
      .sink([](int) {
        if (kind == "slow_sink") std::this_thread::sleep_for(20ms);
      })
      .named("d");
  const bool is_fast = kind == "slow_sink" || kind == "slow_function" || kind == "takes_200_ms";
  for (int i = 0;; ++i) {
    source.emit(i);
    if (kind == "kills_workers") source.drain();  // Each death then has only one possible cause.
    if (kind == "idle" || (kind == "last_stuck" && i == 100)) std::this_thread::sleep_for(1h);
    if (kind == "slows_down") std::this_thread::sleep_for(i * 50us);  // so the throughput always changes
    if (!is_fast) std::this_thread::sleep_for(kind == "kills_workers" ? 100ms : 25ms);
  }
}
