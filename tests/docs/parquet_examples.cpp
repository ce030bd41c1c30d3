// The examples in the comments of the headers for Parquet. See header_examples.cpp.
#include <penstock/parquet.hpp>

namespace examples::parquet_files {

struct Ride {
  std::chrono::sys_seconds time;
};

int convert() {
  const auto rides = penstock::from_csv<Ride>("rides.csv");
  rides.pipe(penstock::to_parquet("rides.parquet"));
  return penstock::run(rides);
}

void divide() {
  const auto rides = penstock::from_parquet<Ride>("rides/**/*.parquet");
  rides.pipe(penstock::to_parquet("out/day=%F/%H.parquet", penstock::rolled_by(&Ride::time)));
}

}  // namespace examples::parquet_files
