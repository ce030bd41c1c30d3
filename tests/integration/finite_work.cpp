// finite_work ADDRESS KIND FOLDER: runs 1,600 futures, or a stream over 1,600 numbers. The call for each hundredth
// number N, from 500 on, waits until the file FOLDER/N or FOLDER/all exists.
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <numeric>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "penstock/penstock.hpp"

namespace {

int simulate(int number, const std::string& folder) {
  const auto exists = [&](const std::string& name) { return std::filesystem::exists(folder + "/" + name); };
  while (number >= 500 && number % 100 == 0 && !exists(std::to_string(number)) && !exists("all"))
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  return number;
}

int prepare(int number) {
  if (number < 3) throw std::runtime_error("too small");
  return number;
}

int summarise(int number) { return number; }

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  if (argc != 4) return 2;
  const std::string kind = argv[2], folder = argv[3];
  const auto client = penstock::Client::connect(argv[1], {.name = kind + "<i>"});
  const auto single = client.with({.batch = 1});
  std::vector<int> numbers(1600);
  std::iota(numbers.begin(), numbers.end(), 0);
  if (kind == "stream") {
    auto source = penstock::from_iterable(numbers);
    source.named("numbers").scatter(single, {.max_in_flight = 2000}).map(simulate, folder).gather().sink([](int) {});
    return penstock::run(source);
  }
  auto futures = client.map(prepare, numbers);  // These travel in batches.
  for (const auto& future : futures) future.wait();
  for (const int number : numbers) futures.push_back(single.submit(simulate, number, folder));
  futures.push_back(client.submit(summarise, futures.back()));
  client.show_progress();
  if (kind == "exits") std::exit(0);  // NOLINT(concurrency-mt-unsafe): the client must report its end anyway
  return 0;
} catch (const std::exception&) {
  return 1;
}
