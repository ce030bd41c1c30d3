// Writes JSON Lines from standard input to a Parquet file, and prints the rows of that file.
#include <penstock/parquet.hpp>
#include <string>

struct Sale {
  std::string product;
  double price;
};

int main(int /*argc*/, char** argv) {
  const auto lines = penstock::from_jsonl<Sale>("-");
  lines.pipe(penstock::to_parquet(argv[1]));
  if (penstock::run(lines) != 0) return 1;
  const auto rows = penstock::from_parquet<Sale>(argv[1]);
  rows.pipe(penstock::to_jsonl("-"));
  return penstock::run(rows);
}
