// Runs a stream that keeps all workers busy, and checks every result.
//
//   checked_stream MILLISECONDS ELEMENTS [WORKERS PREFIX]
//
// Each element takes MILLISECONDS. SIGTERM ends the stream early. The scheduler is at PENSTOCK_SCHEDULER, as in
// PENSTOCK_ACCESS, or with a prefix in this process. If TEST_PASS_ON is set, a large value first travels from one worker
// to another. Logs each machine that has run an element, and prints the totals. If TEST_EXIT is set, it
// then calls exit(), which destroys neither the stream nor the client, and a global destructor waits for a last task.
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <penstock/penstock.hpp>
#include <set>
#include <string>
#include <thread>

namespace {

std::atomic<bool> stopped{false};

struct Result {
  int number;
  std::string machine;
  std::string padding;  // some results are so large that the client reads them from their worker
};

std::string this_machine() {
  for (const char* variable : {"SLURMD_NODENAME", "TEST_MACHINE"}) {
    if (const char* name = std::getenv(variable)) return name;
  }
  char name[256] = {};
  gethostname(name, sizeof name - 1);
  return name;
}

std::string padding_of(int number) { return std::string(number % 10 == 0 ? 100'000 : 0, 'x'); }

Result work(int number, int milliseconds) {
  std::this_thread::sleep_for(std::chrono::milliseconds(milliseconds));
  return {number, this_machine(), padding_of(number)};
}

void pass_value_on(const penstock::Client& client) {
  client.wait_for_workers(2);
  const auto workers = client.list_workers();
  const auto large = client.with({.worker = workers[0].name}).submit([] { return std::string(100'000, 'y'); });
  const auto size =
      client.with({.worker = workers[1].name}).submit([](const std::string& text) { return text.size(); }, large);
  std::cout << "passed on " << size.get() << std::endl;
}

struct LastTask {
  std::optional<penstock::Future<Result>> future;
  ~LastTask() {
    if (future) std::cout << "last task: " << future->get().number << std::endl;
  }
} last_task;

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  const auto client =
      argc > 4 ? penstock::Client::local({.workers = std::atoi(argv[3]), .through = argv[4], .dashboard = false})
               : penstock::Client::connect("", {.connect_timeout = std::chrono::seconds(60)});
  if (std::getenv("TEST_PASS_ON") != nullptr) pass_value_on(client);
  std::signal(SIGTERM, [](int) { stopped = true; });
  int emitted = 0, delivered = 0, wrong = 0;
  std::set<std::string> machines;
  penstock::Stream<int> source;
  source.scatter().map(work, std::atoi(argv[1])).gather().sink([&](const Result& result) {
    wrong += result.number != delivered || result.padding != padding_of(delivered);
    ++delivered;
    if (machines.insert(result.machine).second) std::cerr << "ran on " + result.machine + "\n";
  });
  while (!stopped && emitted < std::atoi(argv[2])) source.emit(emitted++);
  source.drain();
  std::cout << emitted << " elements, " << emitted - delivered << " lost, " << wrong << " wrong" << std::endl;
  const int code = emitted > 0 && emitted == delivered && wrong == 0 ? 0 : 1;
  if (std::getenv("TEST_EXIT") == nullptr) return code;
  last_task.future = client.submit(work, 7, 1000);
  std::exit(code);
} catch (const penstock::Error& error) {
  std::cerr << error.what() << '\n';
  return 2;
}
