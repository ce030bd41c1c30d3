// seek PATH ROW...: jumps to each row of a Parquet file, and prints its cells.
#include <arrow/array/array_nested.h>
#include <arrow/scalar.h>
#include <parquet/arrow/schema.h>

#include <iostream>
#include <numeric>

#include "runtime/files/followed_file.hpp"
#include "runtime/parquet/batch_cursor.hpp"

int main(int argc, char** argv) try {
  const auto file = penstock::detail::FollowedFile::open(argv[1], false);
  penstock::detail::BatchCursor cursor(*file);
  std::vector<int> leaves(cursor.schema().descr->num_columns());
  std::iota(leaves.begin(), leaves.end(), 0);
  for (int i = 2; i < argc; ++i) {
    const arrow::StructArray rows(cursor.batch_with(std::stoul(argv[i]), leaves).columns);
    for (const auto& column : rows.fields()) std::cout << column->GetScalar(0).ValueOrDie()->ToString() << ';';
    std::cout << '\n';
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
