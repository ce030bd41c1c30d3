// Runs a stream until SIGTERM, and checks every result. It prints a line after every 100 results.
//
//   stream ADDRESS IDLE_STREAMS
//
// It may use only what the oldest release with protocol version 7 has.
#include <atomic>
#include <csignal>
#include <iostream>
#include <penstock/penstock.hpp>
#include <string>
#include <thread>
#include <vector>

namespace {

std::atomic<bool> stopped{false};

// Some results are so large that they stay on their worker.
std::string text_of(int number) { return std::to_string(number) + std::string(number % 10 == 0 ? 100'000 : 0, ' '); }

std::string slow_text_of(int number) {
  std::this_thread::sleep_for(std::chrono::milliseconds(5));
  return text_of(number);
}

}  // namespace

int main(int, char** argv) try {
  penstock::init();
  const auto client = penstock::Client::connect(argv[1], {.connect_timeout = std::chrono::seconds(60)});
  std::signal(SIGTERM, [](int) { stopped = true; });
  const std::vector<penstock::Stream<int>> idle(std::stoul(argv[2]));
  for (const auto& stream : idle) stream.scatter().gather();

  int emitted = 0;
  int delivered = 0;
  int wrong = 0;
  const penstock::Stream<int> numbers;
  numbers.scatter().map(slow_text_of).gather().sink([&](const std::string& text) {
    if (text != text_of(delivered)) ++wrong;
    if (++delivered % 100 == 0) std::cout << "100 results" << std::endl;
  });
  while (!stopped) numbers.emit(emitted++);
  numbers.drain();
  std::cout << emitted - delivered << " lost, " << wrong << " wrong" << std::endl;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
