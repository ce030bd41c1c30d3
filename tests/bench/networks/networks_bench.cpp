// Usage: networks_bench broadcast|send|echo BYTES SECONDS
//
// Prints how many values per second reach a worker of the cluster in PENSTOCK_SCHEDULER. `send` and `echo` run a stream for
// about SECONDS, and `echo` gets each element back. Only large results travel through shared memory.
#include <chrono>
#include <cstddef>
#include <exception>
#include <iostream>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

std::size_t size_of(const std::string& bytes) { return bytes.size(); }
std::string same(std::string bytes) { return bytes; }

double broadcast(const penstock::Client& client, const std::string& value) {
  const auto start = Clock::now();
  if (client.submit(size_of, client.broadcast(value)).get() != value.size()) throw std::runtime_error("wrong size");
  return 1 / Seconds(Clock::now() - start).count();
}

double stream(bool echoes, const std::string& value, Seconds duration) {
  std::size_t right = 0;
  const auto count = [&](std::size_t size) { right += size == value.size() ? 1 : 0; };
  const penstock::Stream<std::string> elements;
  if (echoes) {
    elements.scatter().map(same).gather().map(size_of).sink(count);
  } else {
    elements.scatter().map(size_of).gather().sink(count);
  }
  std::size_t sent = 0;
  const auto start = Clock::now();
  for (; Clock::now() - start < duration; ++sent) elements.emit(value);
  elements.drain();
  if (right != sent) throw std::runtime_error("an element is missing or wrong");
  return static_cast<double>(sent) / Seconds(Clock::now() - start).count();
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  const std::vector<std::string> words(argv + 1, argv + argc);
  const std::string value(std::stoul(words.at(1)), 'x');
  const Seconds duration(std::stod(words.at(2)));
  const auto client = penstock::Client::connect("", {.shared_memory = false});
  client.wait_for_workers(1);
  std::cout << (words[0] == "broadcast" ? broadcast(client, value) : stream(words[0] == "echo", value, duration))
            << '\n';
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
