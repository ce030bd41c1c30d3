// A program that adds 21 to the total in a state file. It must not link any network library.
#include <functional>
#include <iostream>
#include <penstock/persist.hpp>

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  const penstock::Stream<int> numbers;
  numbers.accumulate(std::plus<>(), 0).named("total").sink([](int total) { std::cout << total << ' '; });
  const penstock::Persistence state = numbers.persist(argv[1]);
  numbers.emit(21);
  state.save();
}
