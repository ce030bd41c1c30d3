// Two ways to write your own node for pipe(): combine existing nodes in a function, or write a class.
//
// The example reads the temperature of a machine. It prints how many readings in a row were cold, fine or hot.
#include <iostream>
#include <penstock/runtime.hpp>
#include <string>

#include "run_lengths.hpp"

// Way 1: a function that combines existing nodes.
auto states(double cold, double hot) {
  return [=](const penstock::Stream<double>& degrees) {
    return degrees
        .filter([](double x) { return x > -273.15; })  // drops readings of a broken sensor
        .map([=](double x) -> std::string { return x < cold  ? "cold"
                                                   : x > hot ? "hot"
                                                             : "fine"; });
  };
}

// Way 2: a class. See run_lengths.hpp.
using example::Run;
using example::run_lengths;

int main() {
  penstock::Stream<double> degrees;
  degrees.pipe(states(10, 60)).pipe(run_lengths).sink([](const Run<std::string>& run) {
    std::cout << run.value << ' ' << run.length << '\n';
  });

  for (double x : {4.0, 8.0, -999.0, 20.0, 30.0, 40.0, 70.0, 50.0}) degrees.emit(x);
  degrees.close();  // ends the stream, which emits the last run
}
