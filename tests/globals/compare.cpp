// compare CASE [set_up]: runs a case of cases.cpp on a worker and in this process. It prints "same", "different" or the refusal.
#include <iostream>
#include <penstock/penstock.hpp>

#include "cases.hpp"

int main(int argc, char** argv) try {
  penstock::init();
  const Case& chosen = cases().at(argv[1]);
  const auto client = penstock::Client::local({.workers = 1, .dashboard = false});
  std::vector<penstock::Future<long>> futures;
  std::vector<long> expected;
  for (int round = 0; round < 3; ++round) {
    chosen.prepare(round);
    if (argc > 2) client.set_up(chosen.set_up, round);
    for (long input = 0; input < 4; ++input) futures.push_back(client.submit(chosen.task, input));
    // A task that draws numbers must not get another state from the calls in this process.
    const bool draws =
        std::string_view(argv[1]).ends_with("twister") && !std::string_view(argv[1]).starts_with("seeded");
    for (long input = 0; input < 4; ++input) expected.push_back(draws ? 0 : chosen.task(input));
  }
  std::cout << (client.gather(futures) == expected ? "same" : "different");
} catch (const penstock::TaskError& error) {
  std::cout << error.what();
}
