// Parquet: reads and writes the same plain structs as JSON, with Apache Arrow's libparquet.
//
// Include this header, and link penstock::parquet (the CMake component `parquet`). It has parquet/from_parquet.hpp,
// parquet/to_parquet.hpp and formats.hpp, but no header of Arrow. deploy/install-arrow.sh installs the library.
//
// Example:
//
//   const auto rides = penstock::from_csv<Ride>("rides.csv");
//   rides.pipe(penstock::to_parquet("rides.parquet"));
//   return penstock::run(rides);
#pragma once

#include "penstock/formats.hpp"
#include "penstock/parquet/from_parquet.hpp"
#include "penstock/parquet/to_parquet.hpp"
