// Runs the graphs that measure.py describes, with futures. It uses only calls that released versions have.
//
//   graphs_bench ADDRESS near|far
//
// A graph on the standard input is the size of each result, the microseconds of each task, and the number of tasks. Each task
// follows, as the number of its inputs and their indexes. The answer is a line with a checksum, the seconds, and the CPU
// seconds of this program.
#include <chrono>
#include <cstdint>
#include <cstring>
#include <ctime>
#include <iostream>
#include <penstock/penstock.hpp>
#include <string>
#include <vector>

namespace {

double seconds_of(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

std::uint64_t number_in(const std::string& value) {
  std::uint64_t number = 0;
  std::memcpy(&number, value.data(), sizeof number);
  return number;
}

std::string step(const std::vector<std::string>& inputs, std::uint64_t number, std::size_t bytes, double microseconds) {
  for (const std::string& input : inputs) number = 31 * number + number_in(input);
  if (microseconds > 0) {
    const double end = seconds_of(CLOCK_THREAD_CPUTIME_ID) + microseconds / 1e6;
    while (seconds_of(CLOCK_THREAD_CPUTIME_ID) < end) {
    }
  }
  std::string value(bytes, '\0');
  std::memcpy(value.data(), &number, sizeof number);
  return value;
}

using Graph = std::vector<std::vector<std::size_t>>;

Graph read_graph() {
  const auto next_number = [] {
    std::size_t number = 0;
    std::cin >> number;
    return number;
  };
  Graph graph(next_number());
  for (std::vector<std::size_t>& inputs : graph) {
    inputs.resize(next_number());
    for (std::size_t& input : inputs) input = next_number();
  }
  return graph;
}

// Returns the sum of the results that no task uses. Each other future is dropped after its last use.
std::uint64_t run(const penstock::Client& client, const Graph& graph, std::size_t bytes, double microseconds) {
  std::vector<std::size_t> last_use(graph.size());
  for (std::size_t task = 0; task < graph.size(); ++task) {
    for (const std::size_t input : graph[task]) last_use[input] = task;
  }
  std::vector<penstock::Future<std::string>> futures(graph.size());
  std::vector<penstock::Future<std::string>> inputs;
  for (std::size_t task = 0; task < graph.size(); ++task) {
    for (const std::size_t input : graph[task]) inputs.push_back(futures[input]);
    futures[task] = client.submit(step, inputs, task, bytes, microseconds);
    inputs.clear();
    for (const std::size_t input : graph[task]) {
      if (last_use[input] == task) futures[input] = {};
    }
  }
  std::uint64_t sum = 0;
  for (std::size_t task = 0; task < graph.size(); ++task) {
    if (last_use[task] == 0) sum += number_in(futures[task].get());
  }
  return sum;
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  if (argc != 3) throw penstock::Error("usage: graphs_bench ADDRESS near|far");
  const auto client = penstock::Client::connect(argv[1], {.shared_memory = std::string(argv[2]) == "near"});
  std::size_t bytes = 0;
  double microseconds = 0;
  while (std::cin >> bytes >> microseconds) {
    const Graph graph = read_graph();
    const double begin = seconds_of(CLOCK_MONOTONIC);
    const double cpu = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
    const std::uint64_t sum = run(client, graph, bytes, microseconds);
    std::cout << sum << ' ' << seconds_of(CLOCK_MONOTONIC) - begin << ' ' << seconds_of(CLOCK_PROCESS_CPUTIME_ID) - cpu
              << '\n'
              << std::flush;
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
