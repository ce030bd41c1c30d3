// expect: keyed_process(key, start, f) needs f(State& state, const T& element)
#include <penstock/penstock.hpp>

int main() {
  penstock::Stream<int>().keyed_process(std::identity(), 0, [](int sum, int n) { return sum + n; });
}
