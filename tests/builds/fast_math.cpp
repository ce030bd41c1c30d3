// Prints results that depend on NaN and -0.0. neighbours_test.py compiles it with -ffast-math.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <penstock/detail/calls/encoded_key.hpp>
#include <penstock/runtime.hpp>
#include <tuple>

namespace {

// The compiler cannot know these numbers.
double number(const char* text) { return std::strtod(text, nullptr); }

template <class Action>
void expect_refusal(const Action& action) {
  try {
    action();
    std::cout << "accepted\n";
  } catch (const penstock::Error&) {
    std::cout << "refused\n";
  }
}

template <class Key>
void use_as_key(const Key& key) {
  penstock::Stream<Key> keys;
  keys.unique().sink([](const Key&) {});
  keys.emit(key);
}

void print_aggregates() {
  const auto print = [](auto result) { std::cout << result << '\n'; };
  penstock::Stream<double> least;
  least.window(3).min().sink(print);
  penstock::Stream<double> greatest;
  greatest.window(3).max().sink(print);
  for (const auto& stream : {least, greatest}) {
    for (const char* text : {"1", "nan", "2"}) stream.emit(number(text));
  }
  penstock::Stream<double> values;
  std::size_t distinct = 0;
  values.window(4).count_distinct().sink([&distinct](std::size_t count) { distinct = count; });
  for (const char* text : {"0", "-0", "nan", "-nan"}) values.emit(number(text));
  print(distinct);
}

}  // namespace

int main() try {
  print_aggregates();
  expect_refusal([] { use_as_key(number("nan")); });
  expect_refusal([] { use_as_key(std::tuple(1, number("nan"))); });
  expect_refusal([] { static_cast<void>(penstock::Interval(std::chrono::duration<double>(number("nan")))); });
  const bool is_same = penstock::detail::encoded_key(number("-0")) == penstock::detail::encoded_key(number("0"));
  std::cout << (is_same ? "same" : "different") << '\n';
} catch (...) {
  return 1;
}
