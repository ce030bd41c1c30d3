// products COUNT [FILE]: prints the different results of COUNT tasks that multiply 7 by the factor in its shared library.
// With WITH_COMPONENTS, it also writes them to a Parquet FILE and lets workers read that, and a task calls librdkafka.
// products shell COMMAND: a task runs the command, which finds the program in $PROGRAM. Prints the task's factor and the status.
// products factor: exits with the factor as its status.
// products busy: runs a stream that keeps a worker busy, until it is killed.
// products own: multiplies a 7 that set_up() gives to processes of its own.
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <penstock/penstock.hpp>
#include <set>
#include <string>
#include <vector>

#ifdef WITH_COMPONENTS
#include <librdkafka/rdkafka.h>

#include <penstock/parquet.hpp>
#endif

extern "C" int factor();

struct Product {
  int value = 0;
};

int setting = 1;

[[gnu::noinline]] int keep_busy(int milliseconds) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(milliseconds);
  int product = 0;
  while (std::chrono::steady_clock::now() < end) product = milliseconds * factor();
  return product;
}

int main(int argc, char** argv) try {
  penstock::init();
  if (argc < 2) throw penstock::Error("usage: products COUNT [FILE]");
  if (std::string(argv[1]) == "factor") return factor();
  const auto client = penstock::Client::from_environment({.workers = 1, .dashboard = false});
  client.wait_for_workers(1);  // before any task needs the program
  if (std::string(argv[1]) == "busy") {
    const auto durations = penstock::from_iterable(std::vector<int>(1'000'000, 20)).named("busy");
    durations.scatter().map(keep_busy).gather().sink([](int /*product*/) {});
    return penstock::run(durations);
  }
  if (std::string(argv[1]) == "own") {
    client.set_up([](int value) { setting = value; }, 7);
    std::cout << "product " << client.submit([] { return setting * factor(); }).get() << '\n';
    return 0;
  }
  if (std::string(argv[1]) == "shell" && argc > 2) {
    const auto run = [](const std::string& command) {
      const std::string all = "PROGRAM=/proc/" + std::to_string(::getpid()) + "/exe; " + command;
      // NOLINTNEXTLINE(bugprone-command-processor,cert-env33-c,concurrency-mt-unsafe): the test needs a tool
      return std::to_string(factor()) + " " + std::to_string(WEXITSTATUS(std::system(all.c_str())));
    };
    std::cout << client.submit(run, std::string(argv[2])).get() << '\n';
    return 0;
  }
  const auto sevens = client.scatter(std::string(1 << 20, 7));
  const auto multiply = [](int index, const std::string& numbers) { return numbers.at(index) * factor(); };
  const auto all = client.gather(client.map(multiply, std::vector<int>(std::stoul(argv[1])), sevens));
  for (const int value : std::set(all.begin(), all.end())) std::cout << "product " << value << '\n';
#ifdef WITH_COMPONENTS
  if (argc < 3) return 0;
  std::cout << "kafka " << client.submit([] { return rd_kafka_version() > 0; }).get() << '\n';
  const auto written = penstock::from_iterable(std::vector{Product{all.at(0)}});
  written.pipe(penstock::to_parquet(argv[2]));
  if (penstock::run(written) != 0) return 1;
  const auto rows = penstock::from_parquet<Product>(argv[2]);
  rows.scatter().map([](const Product& row) { return row.value; }).gather().sink([](int value) {
    std::cout << "parquet " << value << '\n';
  });
  return penstock::run(rows);
#endif
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
