// Usage: saved_edits TEMPERATURE OFFSET [reset]
//
// Prints the sum of eight saved energies, and then the sum as a loop computes it. Each task adds a line to the file "ran".
// With `reset`, it prints a saved result for each value of a variable that a set-up has set.
#include <fstream>
#include <iostream>
#include <penstock/penstock.hpp>
#include <penstock/persist.hpp>
#include <ranges>
#include <string>

#include "tests/globals/edited.hpp"

namespace {

double& offset() {
  static double value = 0;
  return value;
}

double noted_energy(int point) {
  std::ofstream("ran", std::ios::app) << point << "\n";
  return energy(point) + offset() + penstock::this_task::restore<double>().value_or(0);
}

long bonus = 0;

void print_results_around_reset(const penstock::Client& client) {
  client.set_up([] { bonus = 7; });
  for (const long value : {0, 5, 0}) {
    bonus = value;
    std::cout << client.submit(penstock::saved("bonus", [](long x) { return x + bonus; }), 0L).get() << ' ';
  }
}

}  // namespace

int main(int argc, char** argv) {
  penstock::init();
  temperature = std::stod(argv[1]);
  const auto client = penstock::Client::local({.workers = 1, .dashboard = false});
  client.persist("sweep.db");
  if (argc > 3) {
    print_results_around_reset(client);
    return 0;
  }
  client.set_up([](double value) { offset() = value; }, std::stod(argv[2]));
  double sum = 0;
  double serial = 0;
  for (const double one : client.gather(client.map(penstock::saved("energy", noted_energy), std::views::iota(0, 8))))
    sum += one;
  for (int point = 0; point < 8; ++point) serial += energy(point) + std::stod(argv[2]);
  print_report(sum);
  print_report(serial);
}
