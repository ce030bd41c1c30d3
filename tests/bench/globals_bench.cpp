// Measures what global variables cost a client. It prints the time of the first task of a function, and the CPU time of this
// process for each task, as medians of five rounds. PENSTOCK_SCHEDULER can name a cluster.
//
//   globals_bench
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <penstock/penstock.hpp>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

long factor = 1;
std::vector<long> table;

long without_variable(long x) { return x; }
long with_number(long x) { return x * factor; }
long with_table(long x) { return x + table[0]; }
long with_rare_file(long x) {
  if (x < 0) std::ofstream("negative.txt") << x;
  return x;
}

// Prints the CPU time for one of the tasks that work() runs.
template <class Work>
void report(const char* name, long tasks, const Work& work) {
  std::array<double, 5> times{};
  for (double& time : times) {
    const std::clock_t begin = std::clock();
    work(tasks);
    time = static_cast<double>(std::clock() - begin) * 1e6 / CLOCKS_PER_SEC / static_cast<double>(tasks);
  }
  std::ranges::sort(times);
  std::printf("%-48s %9.2f µs\n", name, times[2]);
}

}  // namespace

int main() {
  penstock::init();
  const auto client = penstock::Client::from_environment({.workers = 2, .dashboard = false});
  for (const auto& [name, function] :
       {std::pair("the first task", &without_variable), {"the first task of another function", &with_number}}) {
    const Clock::time_point begin = Clock::now();
    client.submit(function, 1L).get();
    std::printf("%-48s %9.2f ms\n", name, std::chrono::duration<double, std::milli>(Clock::now() - begin).count());
  }
  const auto futures = [&](long (*function)(long), long step) {
    return [&client, function, step](long tasks) {
      std::vector<penstock::Future<long>> all;
      for (long i = 0; i < tasks; ++i, factor += step) all.push_back(client.submit(function, i));
      client.gather(all);
    };
  };
  const auto elements = [&](long (*function)(long)) {
    return [&client, function](long tasks) {
      penstock::Stream<long> source;
      source.scatter(client).map(function).gather().sink([](long) {});
      for (long i = 0; i < tasks; ++i) source.emit(i);
      source.drain();
    };
  };
  table.assign(1 << 20, 1);
  report("a future without a variable", 200'000, futures(without_variable, 0));
  report("a future with a number", 200'000, futures(with_number, 0));
  report("a future with a number that has changed", 10'000, futures(with_number, 1));
  report("a future with a vector of 8 MiB", 200'000, futures(with_table, 0));
  report("the same with a wait for each", 200, [&](long tasks) {
    for (long i = 0; i < tasks; ++i) client.submit(with_table, i).get();
  });
  report("an element without a variable", 2'000'000, elements(without_variable));
  report("an element with a number", 2'000'000, elements(with_number));
  report("an element of a function that can open a file", 1'000'000, elements(with_rare_file));
}
