// expect: a cell of a CSV file can be a number, bool, std::string, a time point
#include <penstock/runtime.hpp>
// This line keeps the precompiled header first.
#include <penstock/formats.hpp>

struct Basket {
  int id;
  std::vector<int> products;
};

int main() { penstock::from_csv<Basket>("baskets.csv"); }
