// Forty-one small pipelines, as in a file of tests. compile.sh measures how long it takes to compile.
#include <cstdio>
#include <penstock/runtime.hpp>
#include <string>
#include <utility>
#include <vector>

namespace {

// Each number has its own lambdas, and therefore its own types of nodes.
template <int kNumber>
[[gnu::noinline]] long run_pipeline() {
  long result = 0;
  penstock::Stream<int> source;
  const auto mapped = source.map([](int x) { return x + kNumber; });
  if constexpr (kNumber % 4 == 0) {
    mapped.filter([](int x) { return x > 1; }).sink([&](int x) { result = x; });
  } else if constexpr (kNumber % 4 == 1) {
    mapped.accumulate([](long sum, int x) { return sum + x; }, 0L).sink([&](long sum) { result = sum; });
  } else if constexpr (kNumber % 4 == 2) {
    mapped.partition(2).sink([&](const std::vector<int>& pair) { result = pair[1]; });
  } else {
    mapped.map([](int x) { return std::to_string(x); }).sink([&](const std::string& text) { result = text[0]; });
  }
  source.emit(1);
  source.emit(2);
  return result;
}

template <int... kNumber>
long run_all(std::integer_sequence<int, kNumber...>) {
  return (run_pipeline<kNumber>() + ...);
}

}  // namespace

int main() { std::printf("%ld\n", run_all(std::make_integer_sequence<int, 41>())); }
