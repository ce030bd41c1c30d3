// The program of own_processes_test.py. Its function has the habits of code that was not written for a cluster: it reads
// a global setting, and works in a static buffer.
//
//   own_processes MODE FACTOR [ELEMENTS]
//
// It multiplies the numbers below ELEMENTS by FACTOR on the workers, or numbers without end until SIGTERM. In that case,
// it logs each process that has run an element. It prints how many results were wrong. MODE is one of these:
//   plain      sets no option
//   careful    uses set_up()
//   careless   sets threads_per_process = 0
//   everywhere prints the results of run_on_all()
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <exception>
#include <iostream>
#include <optional>
#include <penstock/penstock.hpp>
#include <set>
#include <string>
#include <thread>

namespace {

int factor = 1;
std::atomic<bool> is_stopped{false};

struct Product {
  int number = 0;
  int value = 0;
  int process = 0;
};

void set_factor(int value) { factor = value; }

Product multiply(int number, bool names_process) {
  static std::atomic<int> buffer;
  buffer = number;
  std::this_thread::sleep_for(std::chrono::milliseconds(2));
  return {number, buffer * factor, names_process ? getpid() : 0};
}

int run_stream(const penstock::Client& client, std::optional<int> elements) {
  int delivered = 0;
  int wrong = 0;
  std::set<int> processes;
  penstock::Stream<int> source;
  source.scatter(client).map(multiply, !elements).gather().sink([&](const Product& product) {
    if (product.number != delivered || product.value != delivered * factor) ++wrong;
    ++delivered;
    if (processes.insert(product.process).second) std::cerr << "ran in " + std::to_string(product.process) + "\n";
  });
  int emitted = 0;
  while (!is_stopped && emitted != elements) source.emit(emitted++);
  source.drain();
  std::cout << emitted - delivered << " lost, " << wrong << " wrong\n";
  return 0;
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  if (argc < 3) throw penstock::Error("usage: own_processes MODE FACTOR [ELEMENTS]");
  const std::string mode = argv[1];
  factor = std::stoi(argv[2]);
  static_cast<void>(std::signal(SIGTERM, [](int) { is_stopped = true; }));
  penstock::LocalOptions options{.workers = 1, .threads = 2, .dashboard = false};
  if (mode == "careless") options.client.threads_per_process = 0;
  const auto client = penstock::Client::from_environment(options);
  if (mode == "careful") client.set_up(set_factor, factor);
  if (mode != "everywhere") return run_stream(client, argc > 3 ? std::optional(std::stoi(argv[3])) : std::nullopt);
  for (const auto& [worker, product] : client.run_on_all(multiply, 7, false)) std::cout << product.get().value << '\n';
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
