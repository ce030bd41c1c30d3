// expect: this lambda captures a reference
#include <penstock/penstock.hpp>

int main() {
  int total = 0;
  penstock::Stream<int>().scatter().keyed_process([](int n) { return n; }, 0,
                                                  [&total](int&, int n) { return total += n; });
}
