// A program that reads records from standard input. It must not link any network library.
#include <penstock/formats.hpp>
#include <string>

struct Sale {
  std::string product;
  double price;
};

int main() {
  const auto sales = penstock::from_csv<Sale>("-");
  sales.pipe(penstock::to_jsonl("-"));
  return penstock::run(sales);
}
