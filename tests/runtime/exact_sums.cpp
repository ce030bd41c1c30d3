// For exact_sums_test.py: reads lists of numbers, one in each line. For each list, it prints the sum and the mean of a total, of
// a sliding window, and of encoded parts that are merged in a random order.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <random>
#include <sstream>
#include <string>
#include <vector>

#include "penstock/codec.hpp"
#include "penstock/stream.hpp"
#include "penstock/totals.hpp"

namespace {

void print(double value) { std::printf("%a ", value); }

template <class A>
void print_results(const A& aggregate, const std::vector<double>& values, std::mt19937& random) {
  const penstock::Stream<double> once;
  once.total().aggregate(aggregate).sink(print);
  for (const double value : values) once.emit(value);
  once.close();

  const penstock::Stream<double> rotating;
  double last = 0;
  rotating.window(values.size()).aggregate(aggregate).sink([&](double result) { last = result; });
  for (std::size_t i = random() % values.size(); i < 2 * values.size(); ++i) rotating.emit(values[i % values.size()]);
  print(last);

  std::vector<decltype(aggregate.of(0.0))> parts;
  parts.reserve(values.size());
  for (const double value : values) parts.push_back(aggregate.of(value));
  for (; parts.size() > 1; parts.pop_back()) {
    auto& other = parts[random() % (parts.size() - 1)];
    std::string bytes;
    penstock::encode(aggregate.combine(other, parts.back()), bytes);
    if (!penstock::decode(bytes, other).ok()) std::abort();
  }
  print(aggregate.result(parts.front()));
}

}  // namespace

int main() {
  std::mt19937 random(1);
  for (std::string line; std::getline(std::cin, line); std::puts("")) {
    std::vector<double> values;
    std::istringstream words(line);
    for (std::string word; words >> word;) values.push_back(std::strtod(word.c_str(), nullptr));
    print_results(penstock::aggregates::Sum(), values, random);
    print_results(penstock::aggregates::Mean(), values, random);
  }
}
